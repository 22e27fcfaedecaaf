using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Journals.Slicing;

/// <summary>
/// Decorates the connection to one cluster of a journal. A journal that spans several clusters has a map, which assigns persistence IDs to
/// them.
/// </summary>
/// <remarks>
/// When the cluster rejects a request as misrouted, the gateway refreshes the map and throws <see cref="StaleRouteException"/>, so that the
/// caller retries. If the journal has a map, the gateway also adds the cluster's name to errors, and flags each read as routed by the map,
/// because the cluster rejects reads from clients that do not know of the map.
/// </remarks>
/// <param name="router">The journal and its connections.</param>
/// <param name="cluster">The cluster.</param>
/// <param name="isUrgent">
/// The priority in the cluster's request queue, or null to bypass the queue. The circuit breaker and the replacement check send their own
/// requests through the gateway without a queue, so that gateway has neither of them.
/// </param>
internal sealed class JournalClusterGateway(JournalRouter router, JournalClusterClient cluster, bool? isUrgent) : IStoreGateway
{
    /// <summary>
    /// The encoded field that flags a read as routed. It is placed before the request's own fields, and the last value wins in protobuf, so
    /// a request can override it with the token of a specific slice assignment.
    /// </summary>
    private static readonly byte[] s_routedFlag = new RangeRequest { Revision = JournalRouting.MappedRevision }.ToByteArray();

    /// <summary>Makes reads fail quickly during an outage, or null.</summary>
    private readonly OutageCircuitBreaker? _breaker =
        cluster.HasMap && isUrgent == true ? new(() => cluster.ReadAssignmentAsync(CancellationToken.None)) : null;

    private IStoreGateway? _inner;

    public ulong ClusterId => Inner.ClusterId;

    public ClusterEpoch? Epoch => _inner?.Epoch;

    /// <summary>The underlying gateway. If connecting throws, the next request tries again.</summary>
    private IStoreGateway Inner => _inner ??= Connect();

    public Task<CommandResult> ProposeAsync(StoreRequest command, CancellationToken cancellationToken) =>
        SendAsync(command, consistency: null, cancellationToken);

    public Task<CommandResult> QueryAsync(StoreRequest query, Consistency consistency, CancellationToken cancellationToken) =>
        SendAsync(cluster.HasMap ? AddRoutedFlag(query) : query, consistency, cancellationToken);

    public IAsyncEnumerable<StoreChanges> WatchAsync(StoreWatchRequest watch, CancellationToken cancellationToken) =>
        Inner.WatchAsync(watch, cancellationToken);

    private static StoreRequest AddRoutedFlag(StoreRequest query) =>
        new(query.Kind, [.. s_routedFlag, .. query.Message.Span]) { Caller = query.Caller };

    /// <summary>Sends a read with the given consistency, or a write if <paramref name="consistency"/> is null.</summary>
    private async Task<CommandResult> SendAsync(StoreRequest request, Consistency? consistency, CancellationToken cancellationToken)
    {
        if (consistency is not null) _breaker?.ThrowIfTripped();
        CommandResult result;
        try
        {
            var sending = consistency is { } wanted
                ? Inner.QueryAsync(request, wanted, cancellationToken)
                : Inner.ProposeAsync(request, cancellationToken);
            result = await (consistency is not null && _breaker is not null ? _breaker.WaitAsync(sending) : sending).AnyContext();
        }
        catch (QuorumException e) when (cluster.HasMap)
        {
            var named = e.Wrap(AddName(e.Message));
            _breaker?.OnFailed(named);
            if (e.IsTemporary || e.Error == QuorumError.OutcomeUnknown) cluster.OnNoResponse();
            throw named;
        }

        // Rejects the responses of a cluster that was replaced while it was down.
        if (result.IsSuccess && cluster.HasMap && isUrgent is not null)
            await cluster.Replacement.OnResponseAsync(isWrite: consistency is null).AnyContext();
        if (result.Error is not { } error) return result;
        if (error.Contains(JournalRouting.MisroutedError))
        {
            // Adopts the cluster's map, or throws if this is the wrong cluster.
            await router.VerifyAsync(cluster, CancellationToken.None).AnyContext();
            throw new StaleRouteException();
        }

        // Do not prefix this error, because the store recognizes a write that has taken effect by how its error begins.
        var keepsText = !cluster.HasMap || error.StartsWith(EtcdErrors.TookEffect, StringComparison.Ordinal);
        return keepsText ? result : result with { Error = AddName(error) };
    }

    private string AddName(string error) => $"cluster '{cluster.Name}': {error}";

    private IStoreGateway Connect()
    {
        var (store, queue) = router.Connections.Get(cluster.MapEntry);
        return (isUrgent is { } urgent ? queue.Open(store, urgent) : store).Gateway;
    }
}
