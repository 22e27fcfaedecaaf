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
/// <param name="name">The cluster's name.</param>
/// <param name="hasMap">Whether the journal has a map.</param>
/// <param name="connect">Returns the underlying gateway. If it throws, the next request calls it again.</param>
/// <param name="onMisrouted">Adopts the cluster's map, or throws if this is the wrong cluster.</param>
internal sealed class JournalClusterGateway(string name, bool hasMap, Func<IStoreGateway> connect, Func<Task> onMisrouted) : IStoreGateway
{
    /// <summary>
    /// The encoded field that flags a read as routed. It is placed before the request's own fields, and the last value wins in protobuf, so
    /// a request can override it with the token of a specific slice assignment.
    /// </summary>
    private static readonly byte[] s_routedFlag = new RangeRequest { Revision = JournalRouting.MappedRevision }.ToByteArray();

    private IStoreGateway? _inner;

    /// <summary>Makes reads fail quickly during an outage, or null.</summary>
    public OutageCircuitBreaker? Outage { get; init; }

    /// <summary>Called when the cluster does not respond.</summary>
    public Action? OnNoResponse { get; init; }

    /// <summary>Rejects the responses of a cluster that was replaced while it was down, or null.</summary>
    public ReplacementCheck? Replacement { get; init; }

    public ulong ClusterId => Inner.ClusterId;

    public ClusterEpoch? Epoch => _inner?.Epoch;

    private IStoreGateway Inner => _inner ??= connect();

    public Task<CommandResult> ProposeAsync(StoreRequest command, CancellationToken cancellationToken) =>
        SendAsync(command, consistency: null, cancellationToken);

    public Task<CommandResult> QueryAsync(StoreRequest query, Consistency consistency, CancellationToken cancellationToken) =>
        SendAsync(hasMap ? AddRoutedFlag(query) : query, consistency, cancellationToken);

    public IAsyncEnumerable<StoreChanges> WatchAsync(StoreWatchRequest watch, CancellationToken cancellationToken) =>
        Inner.WatchAsync(watch, cancellationToken);

    private static StoreRequest AddRoutedFlag(StoreRequest query) =>
        new(query.Kind, [.. s_routedFlag, .. query.Message.Span]) { Caller = query.Caller };

    /// <summary>Sends a read with the given consistency, or a write if <paramref name="consistency"/> is null.</summary>
    private async Task<CommandResult> SendAsync(StoreRequest request, Consistency? consistency, CancellationToken cancellationToken)
    {
        if (consistency is not null) Outage?.ThrowIfTripped();
        CommandResult result;
        try
        {
            var sending = consistency is { } wanted
                ? Inner.QueryAsync(request, wanted, cancellationToken)
                : Inner.ProposeAsync(request, cancellationToken);
            result = await (consistency is not null && Outage is { } breaker ? breaker.WaitAsync(sending) : sending).AnyContext();
        }
        catch (QuorumException e) when (hasMap)
        {
            var named = new QuorumException(e.Error, AddName(e.Message), e) { Cause = e.Cause };
            Outage?.OnFailed(named);
            if (e.IsTemporary || e.Error == QuorumError.OutcomeUnknown) OnNoResponse?.Invoke();
            throw named;
        }

        if (result.IsSuccess && Replacement is { } check) await check.OnResponseAsync(isWrite: consistency is null).AnyContext();
        if (result.Error is not { } error) return result;
        if (error.Contains(JournalRouting.MisroutedError))
        {
            await onMisrouted().AnyContext();
            throw new StaleRouteException();
        }

        // Do not prefix this error, because the store recognizes a write that has taken effect by how its error begins.
        var keepsText = !hasMap || error.StartsWith(EtcdErrors.TookEffect, StringComparison.Ordinal);
        return keepsText ? result : result with { Error = AddName(error) };
    }

    private string AddName(string error) => $"cluster '{name}': {error}";
}
