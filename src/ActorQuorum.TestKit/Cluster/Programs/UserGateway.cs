using ActorQuorum.Commands;
using ActorQuorum.Stores;

namespace ActorQuorum.TestKit.Cluster.Programs;

/// <summary>Refuses a call from outside its program. A test would await it forever, because time advances only when it says so.</summary>
internal sealed class UserGateway(IStoreGateway inner, UserProcess owner) : GatewayDecorator(inner)
{
    public override Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken)
    {
        CheckOwner();
        return base.ProposeAsync(command, cancellationToken);
    }

    public override Task<CommandResult> QueryAsync(ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken)
    {
        CheckOwner();
        return base.QueryAsync(query, consistency, cancellationToken);
    }

    public override IAsyncEnumerable<StoreChanges> WatchAsync(
        KeyInterval keys, long fromRevision, WatchKind kind, CancellationToken cancellationToken)
    {
        CheckOwner();
        return base.WatchAsync(keys, fromRevision, kind, cancellationToken);
    }

    private void CheckOwner()
    {
        if (owner.IsCurrent) return;
        throw new InvalidOperationException($"only the program '{owner.Name}' can use this store: pass the call to its method Run");
    }
}
