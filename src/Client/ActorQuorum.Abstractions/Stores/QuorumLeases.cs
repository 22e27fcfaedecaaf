using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using Google.Protobuf;

namespace ActorQuorum.Stores;

/// <summary>The status of a lease: its TTL, its remaining time and its keys.</summary>
/// <param name="Id">The ID of the lease.</param>
/// <param name="TimeToLive">The TTL, which is how long the lease lasts after a keep-alive.</param>
/// <param name="Remaining">The remaining time in whole seconds.</param>
/// <param name="Keys">The keys that are deleted when the lease expires or is revoked, in ascending order.</param>
public sealed record LeaseStatus(long Id, TimeSpan TimeToLive, TimeSpan Remaining, IReadOnlyList<Bytes> Keys);

/// <summary>
/// Manages a cluster's leases. A lease expires, and its keys are deleted, when no keep-alive arrives within its time to live (TTL).
/// </summary>
/// <remarks>etcd clients see the same leases. You can use any node. A method that fails throws a <see cref="QuorumException"/>.</remarks>
public sealed class QuorumLeases
{
    private readonly IStoreGateway _gateway;

    /// <summary>Initializes a new instance that uses a node in this process.</summary>
    /// <param name="node">The node.</param>
    public QuorumLeases(IQuorumNode node)
        : this(NodeGateway.Create(node))
    {
    }

    internal QuorumLeases(IStoreGateway gateway) => _gateway = gateway;

    /// <summary>The caller whose permissions are checked.</summary>
    internal Caller Caller { get; init; } = Caller.Process;

    /// <inheritdoc cref="IStoreGateway.Outage"/>
    internal QuorumException? Outage => _gateway.Outage;

    /// <inheritdoc cref="IStoreGateway.Epoch"/>
    internal ClusterEpoch? Epoch => _gateway.Epoch;

    /// <inheritdoc cref="IStoreGateway.LeaveTimeout"/>
    internal TimeSpan LeaveTimeout => _gateway.LeaveTimeout;

    /// <summary>Grants a lease, and keeps it alive in the background until you dispose it or it is lost.</summary>
    /// <param name="timeToLive">
    /// The TTL, which is how long the lease's keys remain after this process crashes or loses its connection to the cluster. It must be
    /// between 2 seconds and 1 day.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait for the grant. It has no effect on a lease that was returned.</param>
    /// <returns>The lease. Dispose it to revoke it.</returns>
    /// <exception cref="QuorumException">The grant was not acknowledged. You can always retry, because an unused lease expires.</exception>
    public async Task<HeldLease> HoldAsync(TimeSpan timeToLive, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(timeToLive, RenewedLease.MinTimeToLive);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(timeToLive, RenewedLease.MaxTimeToLive);
        return new(await RenewedLease.GrantAsync(this, timeToLive, Scheduler.Time, cancellationToken: cancellationToken).AnyContext());
    }

    /// <summary>Grants a lease that you keep alive yourself, or let expire.</summary>
    /// <param name="timeToLive">
    /// The TTL, which is how long the lease lasts without a keep-alive. It is rounded up to whole seconds, and is at least 2 seconds.
    /// </param>
    /// <param name="id">The ID for the lease, or 0 for a random one.</param>
    /// <param name="cancellationToken">Cancels only the wait. The lease may still be granted.</param>
    /// <returns>The lease ID. Measure the TTL from the start of this call, because the response can be delayed.</returns>
    /// <exception cref="QuorumException">The ID is in use, the TTL is too long, or the grant was not acknowledged.</exception>
    public async Task<long> GrantAsync(TimeSpan timeToLive, long id = 0, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(timeToLive.Ticks, nameof(timeToLive));
        if (id == 0) id = NewLeaseId();
        var request = new LeaseGrantRequest { ID = id, TTL = (long)Math.Ceiling(timeToLive.TotalSeconds) };
        QuorumStore.EnsureSuccess(await ProposeAsync(CommandKind.LeaseGrant, request, cancellationToken).AnyContext());
        return id;
    }

    /// <summary>Revokes a lease and deletes its keys in a single revision.</summary>
    /// <param name="id">The ID of the lease.</param>
    /// <param name="cancellationToken">Cancels only the wait. The lease may still be revoked.</param>
    /// <returns>Whether the lease existed.</returns>
    /// <exception cref="QuorumException">The command was not acknowledged.</exception>
    public async Task<bool> RevokeAsync(long id, CancellationToken cancellationToken = default) =>
        Exists(await ProposeAsync(CommandKind.LeaseRevoke, new LeaseRevokeRequest { ID = id }, cancellationToken).AnyContext());

    /// <summary>
    /// Sends one keep-alive. The leader confirms its leadership before it responds, so a successful call guarantees the full TTL.
    /// </summary>
    /// <param name="id">The ID of the lease.</param>
    /// <param name="cancellationToken">Cancels only the wait. The lease may still be renewed.</param>
    /// <returns>The TTL, measured from the start of this call, or null if the lease has expired or was revoked.</returns>
    /// <exception cref="QuorumException">
    /// The cluster did not respond. The lease may still exist, so retry until its TTL has elapsed.
    /// </exception>
    public async Task<TimeSpan?> KeepAliveAsync(long id, CancellationToken cancellationToken = default)
    {
        var result = await QueryAsync(CommandKind.LeaseKeepAlive, new LeaseKeepAliveRequest { ID = id }, cancellationToken).AnyContext();
        return Exists(result) ? TimeSpan.FromSeconds(LeaseKeepAliveResponse.Parser.ParseFrom(result.Payload.Span).TTL) : null;
    }

    /// <summary>Returns the remaining time and the keys of a lease.</summary>
    /// <param name="id">The ID of the lease.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The lease, or null if it does not exist.</returns>
    /// <exception cref="QuorumException">The cluster did not respond.</exception>
    public async Task<LeaseStatus?> GetAsync(long id, CancellationToken cancellationToken = default)
    {
        var request = new LeaseTimeToLiveRequest { ID = id };
        var timeResult = await QueryAsync(CommandKind.LeaseTimeToLive, request, cancellationToken).AnyContext();
        if (!Exists(timeResult)) return null;
        request.Keys = true;
        var keysResult = await QueryAsync(CommandKind.LeaseKeys, request, cancellationToken).AnyContext();
        if (!Exists(keysResult)) return null;
        var time = LeaseTimeToLiveResponse.Parser.ParseFrom(timeResult.Payload.Span);
        var keys = LeaseTimeToLiveResponse.Parser.ParseFrom(keysResult.Payload.Span).Keys;
        return new(id, TimeSpan.FromSeconds(time.GrantedTTL), TimeSpan.FromSeconds(time.TTL), [.. keys.Select(key => key.Memory)]);
    }

    /// <summary>Returns the IDs of all leases.</summary>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The IDs in ascending order.</returns>
    /// <exception cref="QuorumException">The cluster did not respond.</exception>
    public async Task<IReadOnlyList<long>> ListAsync(CancellationToken cancellationToken = default)
    {
        var result = await QueryAsync(CommandKind.Leases, new LeaseLeasesRequest(), cancellationToken).AnyContext();
        return [.. LeaseLeasesResponse.Parser.ParseFrom(QuorumStore.EnsureSuccess(result).Payload.Span).Leases.Select(lease => lease.ID)];
    }

    /// <summary>
    /// Sends one keep-alive without using the thread pool, and may block the calling thread. <paramref name="done"/> receives true if the
    /// lease was renewed, false if it no longer exists, and null if the attempt failed.
    /// </summary>
    internal void KeepAliveWithoutPool(long id, TimeSpan timeout, Action<bool?> done) => _gateway.QueryWithoutPool(new(
        new(CommandKind.LeaseKeepAlive, new LeaseKeepAliveRequest { ID = id }), timeout,
        result => done(result is { IsSuccess: true } or { ErrorCode: ErrorCode.NoSuchLease } ? result.IsSuccess : null)));

    /// <summary>
    /// Reads a lease's keys without using the thread pool, and may block the calling thread. <paramref name="done"/> is called only on
    /// success.
    /// </summary>
    internal void ReadKeysWithoutPool(long id, TimeSpan timeout, Action<IEnumerable<ByteString>> done) => _gateway.QueryWithoutPool(new(
        new(CommandKind.LeaseKeys, new LeaseTimeToLiveRequest { ID = id, Keys = true }), timeout,
        result =>
        {
            if (result is { IsSuccess: true }) done(LeaseTimeToLiveResponse.Parser.ParseFrom(result.Payload.Span).Keys);
        }));

    /// <summary>Returns a random positive id. Random ids make it unlikely that two nodes choose the same one.</summary>
    /// <remarks>Every id has 16 hexadecimal digits, so that a lock's key is recognized even after it has moved to another lease.</remarks>
    internal static long NewLeaseId() => (long)(Scheduler.NewId() >> 1) | (1L << 62);

    /// <summary>Returns false if the lease does not exist, and throws for any other error.</summary>
    private static bool Exists(CommandResult result) =>
        result.ErrorCode != ErrorCode.NoSuchLease && QuorumStore.EnsureSuccess(result).IsSuccess;

    private Task<CommandResult> ProposeAsync(CommandKind kind, IMessage request, CancellationToken cancellationToken) =>
        _gateway.ProposeAsync(new(kind, request) { Caller = Caller }, cancellationToken);

    private Task<CommandResult> QueryAsync(CommandKind kind, IMessage request, CancellationToken cancellationToken) =>
        _gateway.QueryAsync(new(kind, request) { Caller = Caller }, Consistency.Linearizable, cancellationToken);
}
