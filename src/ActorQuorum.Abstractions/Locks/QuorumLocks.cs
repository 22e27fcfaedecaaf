using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Locks;

/// <summary>
/// Distributed locks, granted in the order that requests reach the leader. All locks of an instance share one lease, so 1,000 locks need
/// no more keep-alives than a single lock. The locks are compatible with <c>aq lock</c> and <c>etcdctl lock</c>.
/// </summary>
/// <remarks>
/// The locks <c>a</c> and <c>a/b</c> are independent, and a data key such as <c>a/1</c> does not block the lock <c>a</c>.
/// </remarks>
public sealed class QuorumLocks : IAsyncDisposable, IDisposable
{
    /// <summary>The maximum length of a lock name, in UTF-8 bytes.</summary>
    public const int MaxNameBytes = 1024;

    private const int MaxAttempts = 3;

    /// <summary>An attempt that has failed within this time is repeated even if the caller does not want to wait.</summary>
    private static readonly TimeSpan s_quickAttempt = TimeSpan.FromSeconds(5);

    private readonly QuorumStore _store;
    private readonly QuorumLockOptions _options;
    private readonly CandidateQueue _queue;
    private readonly SharedQueue _sharedQueue;
    private readonly ImmediateJoin _immediate;
    private readonly CandidateSearch _search;
    private readonly ByteString _holder;
    private readonly Lock _gate = new();
    private Task<LockSession>? _session;
    private bool _isDisposed;
    private long _lastNumber;

    private enum WaitResult
    {
        Acquired,
        TimedOut,

        /// <summary>The candidate's key was deleted, or its lease was lost.</summary>
        Lost,
    }

    /// <summary>Initializes a new instance. The lease is requested when the first lock is acquired.</summary>
    /// <param name="store">The cluster's key-value store.</param>
    /// <param name="options">The settings, or null for the defaults.</param>
    public QuorumLocks(QuorumStore store, QuorumLockOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(store);
        _store = store;
        _options = (options ?? new()).ForCurrentProcess();
        _queue = new(store);
        _immediate = new(store, _queue);
        _search = new(store);
        _sharedQueue = new(store);
        _holder = ByteString.CopyFromUtf8(_options.Holder);
    }

    /// <inheritdoc cref="IStoreGateway.Term"/>
    internal long Term => _store.Term;

    internal TimeSpan TimeToLive => _options.TimeToLive;

    /// <summary>Acquires a lock, waiting until it is free.</summary>
    /// <param name="name">The name of the lock.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The lock. Dispose it to release it.</returns>
    /// <exception cref="ArgumentException">The name is empty or too long.</exception>
    /// <exception cref="QuorumException">The cluster did not respond. The lock is not held.</exception>
    public async Task<QuorumLock> AcquireAsync(string name, CancellationToken cancellationToken = default) =>
        (await TryAcquireAsync(name, Timeout.InfiniteTimeSpan, cancellationToken).AnyContext())!;

    /// <summary>Tries to acquire a lock within the specified time.</summary>
    /// <param name="name">The name of the lock.</param>
    /// <param name="wait">How long to wait for the lock to become free. Requests to the cluster have a separate timeout.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The lock, or null if it did not become free in time. Dispose the lock to release it.</returns>
    /// <exception cref="ArgumentException">The name is empty or too long.</exception>
    /// <exception cref="QuorumException">The cluster did not respond. The lock is not held.</exception>
    public Task<QuorumLock?> TryAcquireAsync(string name, TimeSpan wait = default, CancellationToken cancellationToken = default) =>
        TryAcquireAsync(name, LockSharing.None, wait, cancellationToken);

    /// <summary>Acquires a lock together with other readers. <see cref="AcquireAsync"/> acquires it as a writer.</summary>
    /// <remarks>A reader waits for the writers that came before it, even if they are waiting too.</remarks>
    /// <inheritdoc cref="AcquireAsync"/>
    public async Task<QuorumLock> AcquireReadAsync(string name, CancellationToken cancellationToken = default) =>
        (await TryAcquireReadAsync(name, Timeout.InfiniteTimeSpan, cancellationToken).AnyContext())!;

    /// <summary>Like <see cref="AcquireReadAsync"/>, but waits for a limited time.</summary>
    /// <inheritdoc cref="TryAcquireAsync(string, TimeSpan, CancellationToken)"/>
    public Task<QuorumLock?> TryAcquireReadAsync(string name, TimeSpan wait = default, CancellationToken cancellationToken = default) =>
        TryAcquireAsync(name, LockSharing.AmongReaders, wait, cancellationToken);

    /// <summary>Acquires one place of a semaphore, waiting until one is free.</summary>
    /// <param name="name">The name of the semaphore.</param>
    /// <param name="maxCount">The number of places. If an earlier holder or waiter has passed a lower one, that applies.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The place. Dispose it to release it.</returns>
    /// <exception cref="ArgumentException">The name is empty or too long, or the number is not positive.</exception>
    /// <exception cref="QuorumException">The cluster did not respond. No place is held.</exception>
    public async Task<QuorumLock> AcquireSemaphoreAsync(string name, int maxCount, CancellationToken cancellationToken = default) =>
        (await TryAcquireSemaphoreAsync(name, maxCount, Timeout.InfiniteTimeSpan, cancellationToken).AnyContext())!;

    /// <summary>Tries to acquire one place of a semaphore within the specified time.</summary>
    /// <param name="name">The name of the semaphore.</param>
    /// <param name="maxCount">The number of places. If an earlier holder or waiter has passed a lower one, that applies.</param>
    /// <param name="wait">How long to wait for a free place.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The place, or null if none became free in time. Dispose it to release it.</returns>
    /// <exception cref="ArgumentException">The name is empty or too long, or the number is not positive.</exception>
    /// <exception cref="QuorumException">The cluster did not respond. No place is held.</exception>
    public Task<QuorumLock?> TryAcquireSemaphoreAsync(
        string name, int maxCount, TimeSpan wait = default, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(maxCount);
        return TryAcquireAsync(name, new LockSharing(maxCount, IsReader: false), wait, cancellationToken);
    }

    /// <summary>
    /// Finds the lease of a lock's holder. The lock is reported as free if the first key in the queue belongs to this process but is not
    /// marked as held. Such a key is either still being acquired, or was left by a failed request and will be deleted.
    /// </summary>
    /// <returns>The lease; null if the lock is free.</returns>
    /// <exception cref="QuorumException">The cluster did not respond.</exception>
    internal async Task<Stores.LeaseStatus?> FindHolderAsync(string name, CancellationToken cancellationToken)
    {
        var (first, _, _) = await _search.FindFirstAsync(ByteString.CopyFromUtf8(name), cancellationToken).AnyContext();
        if (first is null) return null;
        Task<LockSession>? session;
        lock (_gate) session = _session;
        if (session is { IsCompletedSuccessfully: true, Result: var current }
            && current.Lease.Id == first.Lease && !current.IsHeld(first.Key))
            return null;
        return await _store.Leases.GetAsync(first.Lease, cancellationToken).AnyContext();
    }

    /// <summary>Releases all locks.</summary>
    /// <returns>A task that completes when the locks are released.</returns>
    public async ValueTask DisposeAsync()
    {
        Task<LockSession>? last;
        lock (_gate) (last, _session, _isDisposed) = (_session, null, true);
        if (last is null) return;
        await ((Task)last).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        if (last.IsCompletedSuccessfully) await (await last.AnyContext()).DisposeAsync().AnyContext();
    }

    /// <summary>Releases all locks, blocking the calling thread. Prefer <see cref="DisposeAsync"/>.</summary>
    public void Dispose() => Scheduler.Dispose(this);

    private Task<QuorumLock?> TryAcquireAsync(string name, LockSharing sharing, TimeSpan wait, CancellationToken cancellationToken)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        if (wait < TimeSpan.Zero && wait != Timeout.InfiniteTimeSpan)
            throw new ArgumentOutOfRangeException(nameof(wait), wait, "The time to wait cannot be negative.");

        // Timers are limited to 49 days, so treat a longer wait as infinite.
        if (wait.TotalMilliseconds >= uint.MaxValue - 1) wait = Timeout.InfiniteTimeSpan;
        var bytes = ByteString.CopyFromUtf8(name);
        if (bytes.Length > MaxNameBytes)
        {
            throw new ArgumentException(
                $"A lock name can have at most {MaxNameBytes} bytes in UTF-8, but this one has {bytes.Length}: {name[..40]}...",
                nameof(name));
        }

        var follow = ILockObserver.Current?.OnRequested(name);
        var acquiring = RepeatAsync(name, bytes, sharing, wait, cancellationToken);
        follow?.Invoke(acquiring);
        return acquiring;
    }

    private async Task<QuorumLock?> RepeatAsync(
        string name, ByteString bytes, LockSharing sharing, TimeSpan wait, CancellationToken cancellationToken)
    {
        var start = _options.Time.GetTimestamp();
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return await AttemptAsync(name, bytes, sharing, wait, start, cancellationToken).AnyContext();
            }
            catch (QuorumException e) when (e.Error == QuorumError.OutcomeUnknown && attempt < MaxAttempts && HasTime())
            {
                // The leader has changed. Retrying is safe, because the failed attempt's key has been or will be deleted.
            }
        }

        bool HasTime()
        {
            var elapsed = _options.Time.GetElapsedTime(start);
            return wait == Timeout.InfiniteTimeSpan || elapsed < wait || elapsed < s_quickAttempt;
        }
    }

    private async Task<QuorumLock?> AttemptAsync(
        string name, ByteString bytes, LockSharing sharing, TimeSpan wait, long start, CancellationToken cancellationToken)
    {
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var session = await GetSessionAsync().WaitAsync(cancellationToken).AnyContext();
            var ending = CandidateKey.CreateEnding(Interlocked.Increment(ref _lastNumber), sharing);
            var key = Candidate.CreateKey(bytes, session.Lease.Id, ending);
            if (!session.TryAdd(key)) continue;
            var joined = await JoinAsync(session, bytes, key, sharing, wait, cancellationToken).AnyContext();
            if (joined is null)
            {
                session.Remove(key);
                if (session.Lease.IsValid) return null;
                continue;
            }

            (joined, var isAdmitted) = await FindPositionAsync(session, joined, sharing, cancellationToken).AnyContext();
            var remaining = wait == Timeout.InfiniteTimeSpan ? wait : wait - _options.Time.GetElapsedTime(start);
            var result = isAdmitted ? WaitResult.Acquired : wait == Timeout.InfiniteTimeSpan || remaining > TimeSpan.Zero
                ? await WaitAsync(session, joined, sharing, remaining, cancellationToken).AnyContext()
                : WaitResult.TimedOut;
            if (result == WaitResult.TimedOut && await LeaveUnlessFirstAsync(session, joined.Candidate, cancellationToken).AnyContext())
                return null;
            if (result != WaitResult.Lost && session.Lease.IsValid) return new(session, name, key, joined.Candidate.CreateRevision);
            await WaitBrieflyAsync(session.DiscardAsync(key, isCreated: true), cancellationToken).AnyContext();
        }
    }

    /// <summary>
    /// Returns false if the candidate has become the holder instead. With many short waits, each would otherwise end behind a candidate
    /// that is leaving, and nobody would get the lock.
    /// </summary>
    private async Task<bool> LeaveUnlessFirstAsync(LockSession session, Candidate candidate, CancellationToken cancellationToken)
    {
        var leaving = session.LeaveUnlessFirstAsync(candidate);
        var isHolder = false;
        try
        {
            await WaitBrieflyAsync(leaving, cancellationToken).AnyContext();
            isHolder = leaving is { IsCompletedSuccessfully: true, Result: false };
            return !isHolder;
        }
        finally
        {
            if (!isHolder) _ = DiscardIfKeptAsync();
        }

        async Task DiscardIfKeptAsync()
        {
            if (!await leaving.AnyContext()) await session.DiscardAsync(candidate.Key, isCreated: true).AnyContext();
        }
    }

    /// <summary>A caller does not wait through an outage for the removal of its key, which continues in the background.</summary>
    private async Task WaitBrieflyAsync(Task leaving, CancellationToken cancellationToken)
    {
        await leaving.WaitAsync(_store.Leases.LeaveTimeout, _options.Time, cancellationToken)
            .AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
    }

    /// <summary>Adds a candidate. Returns null if its lease no longer exists, or if it cannot wait and there is no place.</summary>
    private async Task<JoinedCandidate?> JoinAsync(
        LockSession session, ByteString name, ByteString key, LockSharing sharing, TimeSpan wait, CancellationToken cancellationToken)
    {
        try
        {
            return wait == TimeSpan.Zero
                ? await _immediate.TryAsync(name, key, session.Lease.Id, _holder, sharing, cancellationToken).AnyContext()
                : await _queue.JoinAsync(name, key, session.Lease.Id, _holder, cancellationToken).AnyContext();
        }
        catch (QuorumException e) when (e.Error == QuorumError.Refused && e.Message == EtcdErrors.NoSuchLease)
        {
            await session.Lease.DisposeAsync().AnyContext();
            return null;
        }
        catch (QuorumException e) when (e.Error is not (QuorumError.OutcomeUnknown or QuorumError.Stopped))
        {
            session.Remove(key);
            throw;
        }
        catch (QuorumException)
        {
            await WaitBrieflyAsync(session.DiscardAsync(key, isCreated: false), cancellationToken).AnyContext();
            throw;
        }
        catch
        {
            _ = session.DiscardAsync(key, isCreated: false);
            throw;
        }
    }

    private async Task<(JoinedCandidate Joined, bool IsAdmitted)> FindPositionAsync(
        LockSession session, JoinedCandidate joined, LockSharing sharing, CancellationToken cancellationToken)
    {
        try
        {
            if (sharing != LockSharing.None && !joined.IsFirst)
                return (joined, await _sharedQueue.IsAdmittedAsync(joined.Candidate, sharing, cancellationToken).AnyContext());
            joined = await _search.SkipOtherKeysAsync(joined, cancellationToken).AnyContext();
            return (joined, joined.IsFirst);
        }
        catch
        {
            _ = session.DiscardAsync(joined.Candidate.Key, isCreated: true);
            throw;
        }
    }

    private async Task<WaitResult> WaitAsync(
        LockSession session, JoinedCandidate joined, LockSharing sharing, TimeSpan limit, CancellationToken cancellationToken)
    {
        using var stop = new CancellationTokenSource(limit, _options.Time);
        await using var cancelRegistration =
            cancellationToken.UnsafeRegister(static stop => ((CancellationTokenSource)stop!).Cancel(), stop);
        await using var lostRegistration = session.Lease.CancelWhenLost(stop);
        Backoff? retries = null;
        while (true)
        {
            try
            {
                var isHolder = sharing == LockSharing.None
                    ? await _queue.WaitAsync(joined, stop.Token).AnyContext() is not null
                    : await _sharedQueue.WaitAsync(joined.Candidate, sharing, stop.Token).AnyContext();
                return isHolder ? WaitResult.Acquired : WaitResult.Lost;
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
            {
                return session.Lease.IsValid ? WaitResult.TimedOut : WaitResult.Lost;
            }
            catch (QuorumException e) when (e.IsTemporary)
            {
                // The candidate keeps its position as long as the lease is alive, so retry.
                joined = joined with { Position = null };
                await Task.Delay((retries ??= Backoff.Patient()).Next(), _options.Time, stop.Token)
                    .AnyContext(ConfigureAwaitOptions.SuppressThrowing);
            }
            catch
            {
                _ = session.DiscardAsync(joined.Candidate.Key, isCreated: true);
                cancellationToken.ThrowIfCancellationRequested();
                throw;
            }
        }
    }

    /// <summary>Returns the current session, or starts a new one if it was closed or its lease was lost.</summary>
    private Task<LockSession> GetSessionAsync()
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            if (_session is { IsCompleted: false } or { IsCompletedSuccessfully: true, Result.IsOpen: true }) return _session;
            return _session = LockSession.StartAsync(_store, _options);
        }
    }
}
