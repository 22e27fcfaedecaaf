using ActorQuorum.Commands;
using ActorQuorum.Stores;

namespace ActorQuorum.TestKit.Cluster.Programs;

/// <summary>Refuses calls from outside a program. The test would await them forever, because time advances only when it says so.</summary>
internal sealed class OwnedGateway(IStoreGateway inner, UserProcess owner) : IStoreGateway
{
    public long Term => inner.Term;

    public ulong ClusterId => inner.ClusterId;

    public QuorumException? Outage => inner.Outage;

    private IStoreGateway Checked => owner.IsCurrent
        ? inner
        : throw new InvalidOperationException($"only the code of {owner.Name} can use its store: pass the call to that program's Run");

    public Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken) =>
        Checked.ProposeAsync(command, cancellationToken);

    public Task<CommandResult> QueryAsync(ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken) =>
        Checked.QueryAsync(query, consistency, cancellationToken);

    public IAsyncEnumerable<StoreChanges> WatchAsync(KeyInterval keys, long fromRevision, CancellationToken cancellationToken) =>
        Checked.WatchAsync(keys, fromRevision, cancellationToken);

    public IAsyncEnumerable<StoreChanges> WatchAsync(
        KeyInterval keys, long fromRevision, WatchKind kind, CancellationToken cancellationToken) =>
        Checked.WatchAsync(keys, fromRevision, kind, cancellationToken);
}
