using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Locks;

/// <summary>Takes a candidate through the queue of a lock. It leaves no key behind when it fails or gives up.</summary>
internal sealed class LockTaker(QuorumStore store, QuorumLockOptions options, Func<Task<LockSession>> getSession)
{
    private const int MaxAttempts = 3;

    /// <summary>An attempt that has failed within this time is repeated even if the caller does not want to wait.</summary>
    private static readonly TimeSpan s_quickAttempt = TimeSpan.FromSeconds(5);

    private readonly CandidateQueue _queue = new(store);
    private readonly SharedQueue _sharedQueue = new(store);
    private readonly ImmediateJoin _immediate = new(store, new(store));
    private readonly CandidateSearch _search = new(store);
    private readonly ByteString _holder = ByteString.CopyFromUtf8(options.Command?.Value ?? options.Holder);
    private long _lastNumber;

    private enum WaitResult
    {
        Acquired,
        TimedOut,

        /// <summary>The candidate's key was deleted, or its lease was lost.</summary>
        Lost,
    }

    public async Task<QuorumLock?> AcquireAsync(
        string name, ByteString bytes, LockSharing sharing, TimeSpan wait, CancellationToken cancellationToken)
    {
        // Timers are limited to 49 days, so treat a longer wait as infinite.
        if (wait.TotalMilliseconds >= uint.MaxValue - 1) wait = Timeout.InfiniteTimeSpan;
        var start = options.Time.GetTimestamp();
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
            var elapsed = options.Time.GetElapsedTime(start);
            return wait == Timeout.InfiniteTimeSpan || elapsed < wait || elapsed < s_quickAttempt;
        }
    }

    private async Task<QuorumLock?> AttemptAsync(
        string name, ByteString bytes, LockSharing sharing, TimeSpan wait, long start, CancellationToken cancellationToken)
    {
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var session = await getSession().WaitAsync(cancellationToken).AnyContext();
            var number = Interlocked.Increment(ref _lastNumber);
            var ending = options.Command is not null && number == 1 ? "" : CandidateKey.CreateEnding(number, sharing);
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
            var remaining = wait == Timeout.InfiniteTimeSpan ? wait : wait - options.Time.GetElapsedTime(start);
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
        await leaving.WaitAsync(store.Leases.LeaveTimeout, options.Time, cancellationToken)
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
        catch (QuorumException e) when (e.Error == QuorumError.Refused && e.Code == ErrorCode.NoSuchLease)
        {
            await session.Lease.LoseAsync(RenewedLease.Gone).AnyContext();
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
        using var stop = new CancellationTokenSource(limit, options.Time);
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
                await Task.Delay((retries ??= Backoff.Patient()).Next(), options.Time, stop.Token)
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
}
