namespace ActorQuorum.Stores;

/// <summary>Implemented by the TestKit's scheduling context, which observes the calls of a simulated application.</summary>
internal interface IGatewayObserver
{
    IStoreGateway Decorate(IStoreGateway gateway);
}

/// <summary>
/// The base class for decorators of an <see cref="IStoreGateway"/>. It forwards every call to the inner gateway, so that a subclass
/// overrides only the requests that it intercepts.
/// </summary>
internal abstract class GatewayDecorator(IStoreGateway inner) : IStoreGateway
{
    public long Term => inner.Term;

    public ulong ClusterId => inner.ClusterId;

    public ClusterEpoch? Epoch => inner.Epoch;

    public bool ReauthorizesWatches => inner.ReauthorizesWatches;

    public QuorumException? Outage => inner.Outage;

    public TimeSpan LeaveTimeout => inner.LeaveTimeout;

    public void QueryWithoutPool(UrgentQuery query) => inner.QueryWithoutPool(query);

    public virtual Task<CommandResult> ProposeAsync(StoreRequest command, CancellationToken cancellationToken) =>
        inner.ProposeAsync(command, cancellationToken);

    public virtual Task<CommandResult> QueryAsync(StoreRequest query, Consistency consistency, CancellationToken cancellationToken) =>
        inner.QueryAsync(query, consistency, cancellationToken);

    public virtual IAsyncEnumerable<StoreChanges> WatchAsync(StoreWatchRequest watch, CancellationToken cancellationToken) =>
        inner.WatchAsync(watch, cancellationToken);
}
