using ActorQuorum.Stores;

namespace ActorQuorum.TestKit.Cluster.UserCode;

/// <summary>
/// Decorates the client of a simulated program (application process) to record its reads, writes and watches. It rejects calls from outside
/// that program, because nothing would advance the simulation and the test would await the result forever.
/// </summary>
internal sealed class UserGateway(IStoreGateway inner, UserProcess owner) : GatewayDecorator(inner)
{
    public override Task<CommandResult> ProposeAsync(StoreRequest command, CancellationToken cancellationToken)
    {
        CheckOwner();
        return owner.Calls.Track(command.ToCommand(), CallKind.Write, () => base.ProposeAsync(command, cancellationToken));
    }

    public override Task<CommandResult> QueryAsync(StoreRequest query, Consistency consistency, CancellationToken cancellationToken)
    {
        CheckOwner();
        var kind = consistency == Consistency.Serializable ? CallKind.SerializableRead : CallKind.Read;
        return owner.Calls.Track(query.ToCommand(), kind, () => base.QueryAsync(query, consistency, cancellationToken));
    }

    public override IAsyncEnumerable<StoreChanges> WatchAsync(StoreWatchRequest watch, CancellationToken cancellationToken)
    {
        CheckOwner();
        return owner.Calls.Track(watch.Keys, watch.FromRevision, () => base.WatchAsync(watch, cancellationToken));
    }

    private void CheckOwner()
    {
        if (owner.IsCurrent) return;
        throw new InvalidOperationException(
            $"only the program '{owner.Name}' can use this store: make the call inside that program's Run. If another program has resumed "
            + "this code through a shared channel, semaphore or task, let each program poll the shared object instead");
    }
}
