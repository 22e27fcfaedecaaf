using System.Diagnostics;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Stores;

/// <summary>
/// The client side of a lease: it sends keep-alives until it is disposed, and notifies its owner before the lease can expire. Locks,
/// registrations and <see cref="HeldLease"/> are built on it.
/// </summary>
/// <remarks>
/// The TTL is measured from when the last successful request was sent, so that this process stops relying on the lease before the cluster
/// expires it, even if the connection is down.
/// <list type="number">
/// <item>A keep-alive is sent after a third of the TTL, and at least every 2 seconds.</item>
/// <item>If thread pool starvation delays it, <see cref="FallbackLeaseRenewal"/> sends one from a dedicated thread.</item>
/// <item>After two thirds of the TTL without a renewal, <see cref="AtRisk"/> is cancelled, so that work can stop in time.</item>
/// <item>After 90% of the TTL, <see cref="Lost"/> is cancelled, and the lease is never renewed again.</item>
/// </list>
/// The timers for these deadlines do not depend on the thread pool.
/// </remarks>
internal sealed class RenewedLease : IAsyncDisposable
{
    public const string ExpiredReason = "its lease has expired or was revoked";

    private const string NoResponseReason = "no response to keep-alives";
    private const string PoolStalledReason = "the thread pool of this process has not started a work item within MaxStall. "
        + "If it runs long jobs, start them with TaskCreationOptions.LongRunning, or raise MaxStall";

    /// <summary>This and the other <c>...After</c> constants are fractions of the TTL.</summary>
    private const double RenewAfter = 1.0 / 3;
    private const double AtRiskAfter = 2.0 / 3;

    /// <summary>The number of renewal intervals after which a keep-alive counts as overdue, so that the fallback starts.</summary>
    private const double OverdueAfterIntervals = 1.25;

    // The leader's clock may run faster than the local clock, so treat the lease as lost slightly early.
    private const double LostAfter = 0.9;

    public static readonly TimeSpan DefaultMaxStall = TimeSpan.FromSeconds(45);
    public static readonly TimeSpan MinTimeToLive = TimeSpan.FromSeconds(2);
    public static readonly TimeSpan MaxTimeToLive = TimeSpan.FromDays(1);

    // Other processes observe renewals to find out whether a lock holder is alive, so renew frequently even if the TTL is long.
    private static readonly TimeSpan s_maxRenewInterval = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan s_revokeTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan s_maxSignalWait = TimeSpan.FromMilliseconds(500);

    private readonly QuorumLeases _leases;
    private readonly CancellationToken _clusterChanged;
    private readonly TimeSpan _timeToLive;
    private readonly TimeProvider _time;

    /// <summary>The clock for the deadline timers. If possible, its timers fire without the thread pool.</summary>
    private readonly TimeProvider _deadlineTime;
    private readonly FallbackLeaseRenewal? _fallback;
    private readonly CancellationTokenSource _lost;
    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _gate = new();
    private readonly Task _renewalTask;
    private CancellationTokenSource _atRisk;

    /// <summary>When the last successful grant or keep-alive was sent.</summary>
    private long _sentAt;
    private bool _isLost;
    private bool _wasAtRisk;
    private volatile bool _isDisposing;
    private volatile string? _failure;

    private RenewedLease(
        QuorumLeases leases, long id, TimeSpan timeToLive, long sentAt, TimeProvider time, ClusterEpoch? epoch, TimeSpan maxStall)
    {
        _clusterChanged = epoch?.Ended ?? CancellationToken.None;
        (_leases, Id, _timeToLive, _sentAt, _time) = (leases, id, timeToLive, sentAt, time);
        var urgentTime = Scheduler.GetUrgent(time);
        _deadlineTime = urgentTime ?? time;
        _atRisk = new(Timeout.InfiniteTimeSpan, _deadlineTime);
        _lost = new(Timeout.InfiniteTimeSpan, _deadlineTime);
        if (urgentTime is not null && maxStall > TimeSpan.Zero)
        {
            _fallback = new(urgentTime, maxStall, RenewWithoutPool);
            _lost.Token.UnsafeRegister(static fallback => ((FallbackLeaseRenewal)fallback!).Dispose(), _fallback);
        }

        // Treat the lease as lost when the client switches clusters. A restored cluster still has the lease, but other processes may have
        // held its locks since the backup.
        var replacement = _clusterChanged.UnsafeRegister(static self => _ = ((RenewedLease)self!).LoseAsync(ClusterEpoch.EndReason), this);
        _lost.Token.UnsafeRegister(_ => replacement.Unregister(), null);
        SetTimers();
        _renewalTask = RenewAsync();
    }

    /// <summary>Raised after each regular renewal, which runs on the thread pool, by one thread at a time.</summary>
    public event Action? Renewed;

    /// <summary>Raised after every renewal, whether regular or fallback, to report that the <see cref="Deadlines"/> have moved.</summary>
    public event Action? Extended;

    /// <summary>Raised after each fallback renewal that bypassed the thread pool. A handler may block its thread.</summary>
    public event Action? RenewedWithoutPool;

    public long Id { get; }

    /// <summary>While this returns false, no keep-alive is sent from the thread pool, so the lease can expire.</summary>
    public Func<bool> MayRenew { get; set; } = static () => true;

    /// <summary>
    /// Whether the lease is guaranteed not to have expired. This property checks the clock, whereas the <see cref="Lost"/> token can be
    /// cancelled late on a busy machine. Once false, the value stays false, so that an abandoned lock is never renewed.
    /// </summary>
    public bool IsValid
    {
        get
        {
            if (_clusterChanged.IsCancellationRequested) return false;
            lock (_gate) return !(_isLost |= _lost.IsCancellationRequested || GetTimeUntil(LostAfter) == TimeSpan.Zero);
        }
    }

    /// <summary>Cancelled when two thirds of the TTL have passed without a successful renewal.</summary>
    public CancellationToken AtRisk => _atRisk.Token;

    /// <summary>Like <see cref="AtRisk"/>, but checks the clock, because timers fire late after a pause.</summary>
    public bool WasAtRisk
    {
        get
        {
            lock (_gate) return _wasAtRisk |= _atRisk.IsCancellationRequested || GetTimeUntil(AtRiskAfter) == TimeSpan.Zero;
        }
    }

    /// <summary>The current deadlines. Both are zero if the lease is lost.</summary>
    public LeaseDeadlines Deadlines
    {
        get
        {
            lock (_gate) return IsValid ? new(GetTimestamp(AtRiskAfter), GetTimestamp(LostAfter)) : default;
        }
    }

    /// <summary>
    /// Cancelled once the lease may have expired. A slow callback delays all other callbacks, so prefer <see cref="CancelWhenLost"/>.
    /// </summary>
    public CancellationToken Lost => _lost.Token;

    /// <summary>Why the last keep-alive failed.</summary>
    public string Reason => _failure ?? NoResponseReason;

    /// <summary>Why the lease is no longer valid.</summary>
    public string LossCause => _failure ?? "this process was paused or blocked, and sent no keep-alive in time";

    private bool IsInRealTime => _time == TimeProvider.System;

    private TimeSpan RenewInterval => _timeToLive * RenewAfter is var pause && pause < s_maxRenewInterval ? pause : s_maxRenewInterval;

    /// <exception cref="QuorumException">The grant was not acknowledged.</exception>
    public static async Task<RenewedLease> GrantAsync(
        QuorumLeases leases, TimeSpan timeToLive, TimeProvider time, TimeSpan? maxStall = null,
        CancellationToken cancellationToken = default)
    {
        var epoch = leases.Epoch;

        // The epoch is the period in which the client uses one cluster. After a switch to a restored cluster, wait until other clients have
        // had time to stop using their old locks.
        if (epoch is not null) await epoch.Settled.WaitAsync(cancellationToken).AnyContext();

        // Stop waiting once the new lease would already count as lost. A response can take that long if the leader is partitioned.
        using var timeout = new CancellationTokenSource(timeToLive * LostAfter, time);
        using var attempt = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        var sentAt = time.GetTimestamp();
        try
        {
            var id = await leases.GrantAsync(timeToLive, cancellationToken: attempt.Token).AnyContext();
            var lease = new RenewedLease(leases, id, timeToLive, sentAt, time, epoch, maxStall ?? DefaultMaxStall);
            if (lease.IsValid) return lease;
            await lease.DisposeAsync().AnyContext();
        }
        catch (OperationCanceledException)
        {
            // If the lease is granted anyway, it expires on its own.
            cancellationToken.ThrowIfCancellationRequested();
        }

        if (epoch is { HasEnded: true }) return await GrantAsync(leases, timeToLive, time, maxStall, cancellationToken).AnyContext();
        if (leases.Outage is { } outage) throw new QuorumException(QuorumError.TimedOut, outage.Message) { Cause = outage.Cause };
        throw new QuorumException(
            QuorumError.TimedOut, $"the cluster took longer than {timeToLive.TotalSeconds:0.#} s to grant a lease; try again later");
    }

    /// <summary>
    /// Cancels <paramref name="source"/> when the lease is lost. The source's callbacks run asynchronously, so a slow callback cannot
    /// delay the notification of other locks.
    /// </summary>
    public CancellationTokenRegistration CancelWhenLost(CancellationTokenSource source) =>
        _lost.Token.UnsafeRegister(source => Signal((CancellationTokenSource)source!), source);

    /// <summary>
    /// Cancels a lock holder's token, and returns only once the token is in the cancelled state. Its callbacks run on another thread.
    /// </summary>
    public void SignalNow(CancellationTokenSource source)
    {
        if (source.IsCancellationRequested) return;
        Signal(source);

        // If the dedicated thread has not cancelled the token in time, use CancelAsync. It is not the first choice, because it runs the
        // callbacks (which cancel linked tokens) on the thread pool, which may be starved.
        if (!SpinWait.SpinUntil(() => source.IsCancellationRequested, s_maxSignalWait)) _ = source.SignalAsync();
    }

    /// <summary>
    /// Runs a callback on the threads that cancel the holders' tokens, so that it needs no pool thread and cannot delay or fail the caller.
    /// </summary>
    public void Notify(Action callback)
    {
        var source = new CancellationTokenSource();
        source.Token.Register(callback);
        Signal(source);
    }

    /// <summary>Resets <see cref="AtRisk"/> and <see cref="WasAtRisk"/>, so that an outage in the past does not stop new work.</summary>
    public void ResetRisk()
    {
        lock (_gate)
        {
            if (!WasAtRisk || !IsValid) return;
            (_wasAtRisk, _atRisk) = (false, new(GetTimeUntil(AtRiskAfter), _deadlineTime));
        }
    }

    /// <summary>Treats the lease as lost, and stops renewing it.</summary>
    public Task LoseAsync(string reason)
    {
        lock (_gate) (_failure, _isLost) = (reason, true);
        return Task.WhenAll(_atRisk.SignalAsync(), _lost.SignalAsync());
    }

    /// <summary>Revokes the lease, so that its keys are deleted immediately.</summary>
    public async ValueTask DisposeAsync()
    {
        var isValid = IsValid;
        _isDisposing = isValid;
        await _lost.SignalAsync().AnyContext();
        await _stop.SignalAsync().AnyContext();
        await _renewalTask.AnyContext();
        if (!isValid) return;
        try
        {
            var limit = TimeSpan.FromTicks(Math.Min(s_revokeTimeout.Ticks, _leases.LeaveTimeout.Ticks));
            using var timeout = new CancellationTokenSource(limit, _time);
            await _leases.RevokeAsync(Id, timeout.Token).AnyContext();
        }
        catch (Exception e) when (e is QuorumException or OperationCanceledException)
        {
            // The lease will expire on its own.
        }
    }

    private static void CancelUnlessDisposed(CancellationTokenSource source)
    {
        try
        {
            source.Cancel();
        }
        catch (ObjectDisposedException)
        {
            // A caller has stopped waiting for a lock in the meantime.
        }
    }

    /// <summary>
    /// Cancels a token on a dedicated thread. With a fake clock or during disposal, it uses <c>CancelAsync</c> instead, which marks the
    /// token as cancelled before returning. Disposal needs that, because the holder must see the cancellation before the revoked lease lets
    /// another process take the lock.
    /// </summary>
    private void Signal(CancellationTokenSource source)
    {
        if (IsInRealTime && !_isDisposing) UrgentThreads.Run(() => CancelUnlessDisposed(source));
        else _ = source.SignalAsync();
    }

    private void RenewWithoutPool(Action<bool> done)
    {
        var begunAt = _time.GetTimestamp();
        if (!IsValid) return;
        if (_fallback!.IsPoolStalled)
        {
            // The pool can still recover before the lease is lost.
            _failure = PoolStalledReason;
            done(false);
            return;
        }

        _failure ??= NoResponseReason;
        _leases.KeepAliveWithoutPool(Id, RenewInterval, OnResponse);

        void OnResponse(bool? exists)
        {
            var isRenewed = exists == true && TryRenew(begunAt);
            done(isRenewed);
            if (isRenewed) RenewedWithoutPool?.Invoke();
            if (exists != false) return;

            // The lease no longer exists. Cancel the tokens through their timers, which do not need the thread pool.
            _failure = ExpiredReason;
            lock (_gate) _isLost = true;
            _atRisk.CancelAfter(TimeSpan.Zero);
            _lost.CancelAfter(TimeSpan.Zero);
        }
    }

    private async Task RenewAsync()
    {
        Activity.Current = null;
        var pause = RenewInterval;
        var backoff = Backoff.Quick();
        while (true)
        {
            await Task.Delay(pause, _time, _stop.Token).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
            if (!IsValid) return;
            if (!MayRenew())
            {
                pause = backoff.Next();
                continue;
            }

            var sentAt = _time.GetTimestamp();
            _failure ??= NoResponseReason;
            try
            {
                using var timeout = new CancellationTokenSource(_timeToLive * RenewAfter, _time);
                using var attempt = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token, timeout.Token);
                if (await _leases.KeepAliveAsync(Id, attempt.Token).AnyContext() is null)
                {
                    await LoseAsync(ExpiredReason).AnyContext();
                    return;
                }

                if (!TryRenew(sentAt)) return;
                pause = RenewInterval;
                backoff.Reset();
                Renewed?.Invoke();
            }
            catch (QuorumException e)
            {
                pause = backoff.Next();
                _failure = e.Message;
            }
            catch (OperationCanceledException)
            {
                pause = backoff.Next();
            }
        }
    }

    /// <returns>False if the response arrived after the lease was considered lost. The lease is then left to expire.</returns>
    private bool TryRenew(long sentAt)
    {
        lock (_gate)
        {
            if (!IsValid) return false;
            _wasAtRisk = WasAtRisk;
            _failure = null;
            _sentAt = Math.Max(_sentAt, sentAt);
            SetTimers();
        }

        Extended?.Invoke();
        return true;
    }

    private void SetTimers()
    {
        _atRisk.CancelAfter(GetTimeUntil(AtRiskAfter));
        _lost.CancelAfter(GetTimeUntil(LostAfter));
        _fallback?.ScheduleAfter(GetTimeUntil(OverdueAfterIntervals * RenewInterval / _timeToLive));
    }

    private long GetTimestamp(double ttlFraction) => _sentAt + (long)(_timeToLive.TotalSeconds * ttlFraction * _time.TimestampFrequency);

    private TimeSpan GetTimeUntil(double ttlFraction) =>
        (_timeToLive * ttlFraction) - _time.GetElapsedTime(_sentAt) is { Ticks: > 0 } remaining ? remaining : TimeSpan.Zero;
}
