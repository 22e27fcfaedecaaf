using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Locks;

/// <summary>
/// Acquires a lock, read lock or semaphore slot for <see cref="QuorumLocks"/>, and removes the waiter's key if the acquisition fails, times
/// out or is cancelled.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>Create a unique key in the lock queue, attached to the lease of the current <see cref="LockSession"/>.</item>
/// <item>Unless the lock is granted immediately, wait in the <see cref="LockQueue"/>.</item>
/// <item>On a timeout, leave the queue, unless the waiter has become a holder in the meantime.</item>
/// <item>If the key or the lease is lost while waiting, or if the cluster is too busy for the join, start again with a new key.</item>
/// </list>
/// </remarks>
internal sealed class LockAcquirer(QuorumStore store, LockQueue queue, QuorumLockOptions options, Func<Task<LockSession>> getSession)
{
    private const int MaxAttempts = 3;

    /// <summary>An attempt with an unknown outcome is retried within this time, even if the caller's own timeout is shorter.</summary>
    private static readonly TimeSpan s_minRetryWindow = TimeSpan.FromSeconds(5);

    /// <summary>A caller that waits at least this long does not notice if the leader delays its join by one clock tick.</summary>
    private static readonly TimeSpan s_minPatientWait = TimeSpan.FromSeconds(1);

    private readonly NonBlockingLockJoin _nonBlockingJoin = new(store, queue);
    private readonly ByteString _holder = ByteString.CopyFromUtf8(options.CliOverrides?.Value ?? options.Holder);
    private long _lastNumber;

    private enum WaitResult
    {
        Acquired,
        TimedOut,

        /// <summary>The waiter's key was deleted, or its lease was lost.</summary>
        Lost,
    }

    public async Task<QuorumLock?> AcquireAsync(
        string name, ByteString nameBytes, LockSharing sharing, TimeSpan wait, CancellationToken cancellationToken)
    {
        // Timers are limited to 49 days, so treat a longer wait as infinite.
        if (wait.TotalMilliseconds >= uint.MaxValue - 1) wait = Timeout.InfiniteTimeSpan;
        var start = options.Time.GetTimestamp();
        Backoff? retries = null;
        for (var attempt = 1; ; attempt++)
        {
            var hasLease = false;
            try
            {
                await getSession().WaitAsync(cancellationToken).AnyContext();
                hasLease = true;
                return await AttemptAsync(name, nameBytes, sharing, wait, start, cancellationToken).AnyContext();
            }
            catch (QuorumException e) when (e.Error == QuorumError.OutcomeUnknown && attempt < MaxAttempts && HasTime(s_minRetryWindow))
            {
                // The request may or may not have created the waiter's key, typically because the leader changed. Retrying with a new key
                // is safe, because the session deletes the old one.
            }
            catch (QuorumException e) when (IsBusy(e.Error, hasLease) && HasTime(minWindow: TimeSpan.Zero))
            {
                await Task.Delay((retries ??= Backoff.Patient()).Next(), options.Time, cancellationToken).AnyContext();
            }
        }

        bool HasTime(TimeSpan minWindow)
        {
            var elapsed = options.Time.GetElapsedTime(start);
            return wait == Timeout.InfiniteTimeSpan || elapsed < wait || elapsed < minWindow;
        }
    }

    /// <summary>
    /// Whether an error means that the cluster is busy rather than down. That includes a timeout if the cluster has recently granted or
    /// renewed the lease. During an outage the lease is lost, and the failed grant of the next one ends the retries.
    /// </summary>
    private static bool IsBusy(QuorumError error, bool hasLease) =>
        error == QuorumError.Overloaded || (hasLease && error is QuorumError.TimedOut or QuorumError.OutcomeUnknown);

    private async Task<QuorumLock?> AttemptAsync(
        string name, ByteString nameBytes, LockSharing sharing, TimeSpan wait, long start, CancellationToken cancellationToken)
    {
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var session = await getSession().WaitAsync(cancellationToken).AnyContext();
            var number = Interlocked.Increment(ref _lastNumber);

            // When the aq command line takes its first lock, the key is plain NAME/LEASE, because scripts expect that form. Other keys get
            // a suffix, because they share one lease.
            var uniqueSuffix = options.CliOverrides is not null && number == 1 ? "" : LockWaiterKey.CreateSuffix(number, sharing);
            var key = LockWaiter.CreateKey(nameBytes, session.Lease.Id, uniqueSuffix);
            JoinedWaiter? joined;
            using (await queue.Limiter.EnterAsync(bypass: session.Lease.Lost, cancellationToken).AnyContext())
            {
                if (!session.TryAdd(key)) continue;
                joined = await JoinAsync(session, nameBytes, key, sharing, wait, cancellationToken).AnyContext();
                if (joined is { Position: null }) joined = await ReadPositionAsync(session, joined, cancellationToken).AnyContext();
            }

            // No key was created. If the lease is still valid, this was a try-lock that found no free slot. Otherwise the lease was lost,
            // so retry with a new session.
            if (joined is null)
            {
                session.Remove(key);
                if (session.Lease.IsValid) return null;
                continue;
            }

            var isAdmitted = joined.Position?.Admits(sharing) == true;
            var remaining = wait == Timeout.InfiniteTimeSpan ? wait : wait - options.Time.GetElapsedTime(start);

            // A waiter that holds the lock already need not wait. Any other waits if time remains, and otherwise times out immediately.
            var result = isAdmitted ? WaitResult.Acquired : wait == Timeout.InfiniteTimeSpan || remaining > TimeSpan.Zero
                ? await WaitAsync(session, joined, remaining, cancellationToken).AnyContext()
                : WaitResult.TimedOut;
            if (result == WaitResult.TimedOut && await LeaveUnlessAdmittedAsync(session, joined.Waiter, cancellationToken).AnyContext())
                return null;
            if (result != WaitResult.Lost && session.Lease.IsValid) return new(session, name, key, joined.Waiter.CreateRevision);
            await WaitBrieflyAsync(session.DiscardAsync(key, isCreated: true), cancellationToken).AnyContext();
        }
    }

    /// <summary>
    /// Leaves the queue after a timeout, or returns false if the waiter has become the holder in the meantime. Without this check, many
    /// short waits could each time out behind a waiter that is already leaving, so that nobody would acquire the lock.
    /// </summary>
    private async Task<bool> LeaveUnlessAdmittedAsync(LockSession session, LockWaiter waiter, CancellationToken cancellationToken)
    {
        var leaving = session.LeaveUnlessAdmittedAsync(queue, waiter);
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
            if (!await leaving.AnyContext()) await session.DiscardAsync(waiter.Key, isCreated: true).AnyContext();
        }
    }

    /// <summary>
    /// Waits a limited time for a key's removal, so that an outage does not block the caller. The removal continues in the background.
    /// </summary>
    private async Task WaitBrieflyAsync(Task leaving, CancellationToken cancellationToken)
    {
        await leaving.WaitAsync(store.Leases.LeaveTimeout, options.Time, cancellationToken)
            .AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
    }

    /// <summary>
    /// Adds a waiter to the queue. Returns null if the lease no longer exists, or if the timeout is zero and no slot is free.
    /// </summary>
    private async Task<JoinedWaiter?> JoinAsync(
        LockSession session, ByteString name, ByteString key, LockSharing sharing, TimeSpan wait, CancellationToken cancellationToken)
    {
        var isPatient = wait == Timeout.InfiniteTimeSpan || wait >= s_minPatientWait;
        try
        {
            return wait == TimeSpan.Zero
                ? await _nonBlockingJoin.TryAsync(name, key, session.Lease.Id, _holder, sharing, cancellationToken).AnyContext()
                : await queue.JoinAsync(name, key, session.Lease.Id, _holder, sharing, isPatient, cancellationToken).AnyContext();
        }
        catch (QuorumException e) when (e.IsLeaseNotFound)
        {
            await session.Lease.LoseAsync(RenewedLease.ExpiredReason).AnyContext();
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

    /// <summary>Reads the position of a new waiter whose join did not reveal it, and removes the waiter's key if that fails.</summary>
    private async Task<JoinedWaiter> ReadPositionAsync(LockSession session, JoinedWaiter joined, CancellationToken cancellationToken)
    {
        try
        {
            return joined with { Position = await queue.ReadPositionAsync(joined.Waiter, cancellationToken).AnyContext() };
        }
        catch
        {
            _ = session.DiscardAsync(joined.Waiter.Key, isCreated: true);
            throw;
        }
    }

    private async Task<WaitResult> WaitAsync(
        LockSession session, JoinedWaiter joined, TimeSpan limit, CancellationToken cancellationToken)
    {
        using var stop = new CancellationTokenSource(limit, options.Time);
        await using var cancelRegistration =
            cancellationToken.UnsafeRegister(static stop => ((CancellationTokenSource)stop!).Cancel(), stop);
        await using var lostRegistration = session.Lease.CancelWhenLost(stop);
        Backoff? retries = null;
        while (true)
        {
            try
            {
                return await queue.WaitAsync(joined, stop.Token).AnyContext() is null ? WaitResult.Lost : WaitResult.Acquired;
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
            {
                return session.Lease.IsValid ? WaitResult.TimedOut : WaitResult.Lost;
            }
            catch (QuorumException e) when (e.IsTemporary)
            {
                // The waiter keeps its position as long as the lease is alive, so retry.
                joined = joined with { Position = null };
                await Task.Delay((retries ??= Backoff.Patient()).Next(), options.Time, stop.Token)
                    .AnyContext(ConfigureAwaitOptions.SuppressThrowing);
            }
            catch
            {
                _ = session.DiscardAsync(joined.Waiter.Key, isCreated: true);
                cancellationToken.ThrowIfCancellationRequested();
                throw;
            }
        }
    }
}
