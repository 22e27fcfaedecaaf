using ActorQuorum.Actors.Snapshots;
using ActorQuorum.Capabilities;
using ActorQuorum.Configuration;
using ActorQuorum.KeyValues.Watches;
using ActorQuorum.Node;
using ActorQuorum.Requests;
using ActorQuorum.Runtime;

namespace ActorQuorum;

/// <content>Capabilities used only by the client-facing server.</content>
public sealed partial class QuorumNode : IBudgetedNode, IStoredNode, ISnapshotNode, IWatchedNode, IPeerTlsNode
{
    MemoryBudget IBudgetedNode.Memory => _services.Memory;

    string IStoredNode.DataDirectory => _options.Storage == StorageKind.Disk ? Path.GetFullPath(_options.DataDirectory) : "";

    bool IPeerTlsNode.UsesPeerTls => _options.Akka?.GetBoolean("akka.remote.socket.tls.enabled") == true;

    WatchHub IWatchedNode.Watches => _instance.Watches;

    Task<SnapshotExport> ISnapshotNode.ExportAsync(CancellationToken cancellationToken) => _instance.ExportAsync(cancellationToken);
}
