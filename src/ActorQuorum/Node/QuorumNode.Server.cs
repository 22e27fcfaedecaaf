using ActorQuorum.Commands;
using ActorQuorum.Configuration;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.Etcd;
using ActorQuorum.Node;
using ActorQuorum.Node.Checks;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Watches;
using Google.Protobuf;

namespace ActorQuorum;

// Implements IServedNode, the internal features that the etcd-compatible server needs. Most members delegate to the current RaftInstance.
public sealed partial class QuorumNode : IServedNode
{
    internal ReplicaView View => Actors.View;

    ReplicaView IServedNode.View => View;

    internal ProblemRegistry Problems => Replica.Problems;

    void IServedNode.ReportRemoteAccess(NodeProblem? problem) => _services.RemoteAccess.Set(problem, View, Problems);

    internal LostKeys LostKeys => new(this, View, Replica.Options.Limits, _services.Time);

    CertificateMonitor IServedNode.Certificates => _certificates;

    AuthState IServedNode.Auth => _instance.Auth;

    bool IServedNode.IsReplayingAuth => _instance.IsReplayingAuth;

    bool IServedNode.HasCaughtUp => View.HasCaughtUp;

    string? IServedNode.Starting => View.Starting;

    MemoryBudget IServedNode.Memory => _services.Memory;

    string IServedNode.DataDirectory => _options.Storage == StorageKind.Disk ? Path.GetFullPath(_options.DataDirectory) : "";

    bool IServedNode.UsesPeerTls => _options.Akka?.GetBoolean("akka.remote.socket.tls.enabled") == true;

    string IServedNode.ClusterName => _options.ClusterName;

    int IServedNode.KeyCount => View.State.View.Keys.Live;

    WatchHub IServedNode.Watches => _instance.Watches;

    long IServedNode.GetCapacityBytes() => Replica.CapacityBytes;

    Examination IServedNode.Examine() => NodeDiagnostics.Collect(
        View, Replica.Peers, () => _services.Files.GetFreeBytes(_services.Options.DataDirectory),
        _backups?.Age, _certificates.Expirations);

    Task<SnapshotExport> IServedNode.ExportAsync(CancellationToken cancellationToken) => _instance.ExportAsync(cancellationToken);

    /// <summary>Skips revisions as after a move, and in any case beyond a revision that another cluster has used.</summary>
    internal ValueTask<CommandResult> SkipRevisionsAsync(long used, CancellationToken cancellationToken)
    {
        var skip = new FreshNumbers(_services.Time.GetUtcNow()).SkipWhileRunning(Math.Max(used, Status.Revision));
        skip = (skip with { Target = skip.ApplyTo(used) }).MarkAsMove();
        var command = Copy(SkipRevisionsCommand.Encode(skip), WriteEnvelope.NumberBytes);
        return _instance.AskAsync(new(RequestKind.Command, command, cancellationToken) { IsFromNode = true });
    }

    /// <summary>
    /// Exports a snapshot that contains all acknowledged writes. It makes a linearizable read first, because a partitioned member would
    /// otherwise export stale data.
    /// </summary>
    private async Task<SnapshotExport> ExportCurrentAsync(CancellationToken cancellationToken)
    {
        var probe = Command.Encode(CommandKind.Range, new RangeRequest { Key = ByteString.CopyFrom(0), CountOnly = true }, Caller.Process);
        await QueryAsync(probe, Consistency.Linearizable, cancellationToken).ConfigureAwait(false);
        return await _instance.ExportAsync(cancellationToken).ConfigureAwait(false);
    }
}
