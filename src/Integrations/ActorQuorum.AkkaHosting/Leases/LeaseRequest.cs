using ActorQuorum.Locks;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Akka.Coordination;
using Akka.Event;

namespace ActorQuorum.AkkaHosting.Leases;

/// <summary>
/// One attempt of <see cref="QuorumLease"/> to acquire the lock behind an Akka lease. Akka.Cluster treats a denied lease as final and may
/// respond by shutting down all nodes, so the request is denied only if the lock's holder is provably alive.
/// </summary>
/// <remarks>
/// The request waits in the lock's queue, retrying through leader elections, while it polls the holder's lease:
/// <list type="number">
/// <item>If the holder keeps renewing its lease, or another holder takes over, the request is denied.</item>
/// <item>If the holder has stopped renewing, the request keeps waiting until that lease expires.</item>
/// <item>If the lock stays free, the request was lost in a leader change and is sent again.</item>
/// </list>
/// </remarks>
/// <param name="locks">The locks of the actor system.</param>
/// <param name="name">The name of the lock.</param>
/// <param name="timeout">How long to retry while ActorQuorum does not respond, or does not grant a free lock.</param>
/// <param name="log">Logs why ActorQuorum rejects the request, or null.</param>
internal sealed class LeaseRequest(QuorumLocks locks, string name, TimeSpan timeout, ILoggingAdapter? log = null)
{
    private readonly Backoff _retries = Backoff.Quick();

    // Retry rejected requests less often, because they keep failing until the cause is fixed.
    private static readonly TimeSpan s_rejectionRetryDelay = TimeSpan.FromSeconds(1);

    // The delay before looking up the lock's holder. A free lock is usually acquired sooner, so no lookup is needed.
    private static readonly TimeSpan s_firstLookupDelay = TimeSpan.FromMilliseconds(200);

    // The interval between lookups. It must exceed one second, because a lease's remaining time is reported in whole seconds.
    private static readonly TimeSpan s_lookupInterval = TimeSpan.FromSeconds(1.1);

    // How many renewals within one Raft term prove that the holder is alive. A new leader resets the TTL of every lease, which looks like
    // one renewal and can be seen after the term has changed. A second renewal must come from the holder.
    private const int RequiredRenewals = 2;

    private readonly TimeProvider _time = Scheduler.Time;
    private long? _rejectedSince;
    private long? _freeSince;
    private QuorumException? _lastRejection;

    /// <summary>Acquires the lock.</summary>
    /// <returns>The lock, or null if another process holds it or the request was cancelled.</returns>
    /// <exception cref="LeaseTimeoutException">ActorQuorum did not respond or grant the lock in time. The lock is not held.</exception>
    public async Task<QuorumLock?> RunAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            using var attempt = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            var acquireTask = AcquireAsync(attempt.Token);
            var holderAliveTask = IsHolderAliveAsync(attempt.Token);
            await Task.WhenAny(acquireTask, holderAliveTask).AnyContext();
            await attempt.SignalAsync().AnyContext();
            try
            {
                return await acquireTask.AnyContext();
            }
            catch (OperationCanceledException)
            {
                if (cancellationToken.IsCancellationRequested || await holderAliveTask.AnyContext()) return null;
            }
        }
    }

    private async Task<QuorumLock> AcquireAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                var acquired = await locks.AcquireAsync(name, cancellationToken).AnyContext();
                if (acquired.IsHeld) return acquired;
            }
            catch (QuorumException error) when (error.Error is QuorumError.NoSpace or QuorumError.Refused or QuorumError.NotAMember)
            {
                if (_rejectedSince is null)
                    log?.Warning("Cannot acquire the lease {0}, retrying every second: {1}", Uri.UnescapeDataString(name), error.Message);
                _rejectedSince ??= _time.GetTimestamp();
                _lastRejection = error;
                await PauseAsync(s_rejectionRetryDelay, _rejectedSince, timeout, cancellationToken).AnyContext();
            }
            catch (QuorumException)
            {
                await Task.Delay(_retries.Next(), _time, cancellationToken).AnyContext();
            }
        }
    }

    /// <summary>
    /// Returns true if another process holds the lock and keeps renewing it. Returns false if the lock stays free, which means that
    /// the request was lost during a leader change and must be retried.
    /// </summary>
    private async Task<bool> IsHolderAliveAsync(CancellationToken cancellationToken)
    {
        await Task.Delay(s_firstLookupDelay, _time, cancellationToken).AnyContext();
        var previousHolder = await FindHolderAsync(cancellationToken).AnyContext();
        var term = locks.Term;
        var renewals = 0;
        while (true)
        {
            // The store may serve these lookups but fail every write, so that the lock is never granted. Time out if the lock stays free
            // for too long. The limit includes one extra TTL, because a lease grant without a response takes almost a TTL to fail before it
            // can be retried.
            _freeSince = previousHolder is null ? _freeSince ?? _time.GetTimestamp() : null;
            await PauseAsync(s_lookupInterval, _freeSince, timeout + locks.TimeToLive, cancellationToken).AnyContext();
            var holder = await FindHolderAsync(cancellationToken).AnyContext();
            if (holder is null && previousHolder is null) return false;

            // Within one term, a remaining time that has not decreased means that the holder has renewed its lease.
            if (locks.Term != term)
            {
                term = locks.Term;
                renewals = 0;
            }

            else if (holder?.Remaining >= previousHolder?.Remaining) renewals++;

            // Another process is alive if the lock has passed to a new holder, or the same holder has renewed its lease often enough.
            if (holder is not null && previousHolder is not null && (holder.Id != previousHolder.Id || renewals == RequiredRenewals))
                return true;
            previousHolder = holder;
        }
    }

    /// <summary>
    /// Waits for <paramref name="pause"/>, but throws a timeout as soon as <paramref name="limit"/> has elapsed since
    /// <paramref name="failingSince"/>.
    /// </summary>
    private async Task PauseAsync(TimeSpan pause, long? failingSince, TimeSpan limit, CancellationToken cancellationToken)
    {
        var remaining = failingSince is { } start ? limit - _time.GetElapsedTime(start) : TimeSpan.MaxValue;
        if (remaining > TimeSpan.Zero) await Task.Delay(remaining < pause ? remaining : pause, _time, cancellationToken).AnyContext();
        if (remaining > pause) return;
        var message = $"ActorQuorum did not grant the lease {Uri.UnescapeDataString(name)} within {limit.TotalSeconds} s";
        throw _lastRejection is { } cause
            ? new LeaseTimeoutException($"{message}: {cause.Message}", cause)
            : new LeaseTimeoutException(message);
    }

    private async Task<LeaseStatus?> FindHolderAsync(CancellationToken cancellationToken)
    {
        using var timer = new CancellationTokenSource(timeout, _time);
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, timer.Token);
        while (true)
        {
            try
            {
                return await locks.FindHolderAsync(name, deadline.Token).AnyContext();
            }
            catch (QuorumException) when (!deadline.IsCancellationRequested)
            {
                await Task.Delay(_retries.Next(), _time, CancellationToken.None).AnyContext();
            }
            catch (Exception error)
                when (error is QuorumException or OperationCanceledException && !cancellationToken.IsCancellationRequested)
            {
                throw new LeaseTimeoutException(
                    $"ActorQuorum did not respond within {timeout.TotalSeconds} s, "
                    + $"so the lease {Uri.UnescapeDataString(name)} was not acquired",
                    error);
            }
        }
    }
}
