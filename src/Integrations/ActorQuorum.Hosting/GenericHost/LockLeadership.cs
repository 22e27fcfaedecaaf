using System.Collections.Concurrent;
using ActorQuorum.Locks;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.GenericHost;

/// <summary>The set of locks under which this host currently runs leader services. The leader health check reads it.</summary>
internal sealed class HeldLeaderships : ConcurrentDictionary<QuorumLock, bool>
{
    public bool HasAny => Keys.Any(held => held.IsHeld);
}

/// <summary>Thrown by a leader service that keeps failing, to release its lock so that another replica can try.</summary>
/// <param name="pause">How long this replica waits before it tries to acquire the lock again.</param>
internal sealed class StepAsideException(TimeSpan pause) : Exception
{
    public TimeSpan Pause => pause;
}

/// <summary>
/// Elects a leader among an application's replicas with a distributed lock, for <see cref="LeaderService{T}"/>. Each time this replica
/// acquires the lock, it runs the work once, with the lock's fencing token as the term, and cancels the work if the lock is lost.
/// </summary>
internal sealed class LockLeadership(
    QuorumStore store, string name, QuorumLockOptions? options, HeldLeaderships leaderships, TimeProvider time, ILogger log)
{
    public async Task RunAsync(Func<LeaderTerm, CancellationToken, Task> work, CancellationToken stop)
    {
        var locks = new QuorumLocks(store, options);
        try
        {
            await CampaignAsync(locks, work, stop).ConfigureAwait(false);
        }
        finally
        {
            await ReleaseAsync(locks).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Releases a lock or its lease, but waits only for a limited time. If the cluster is unavailable, the lease expires by itself.
    /// </summary>
    private async Task ReleaseAsync(IAsyncDisposable held) =>
        await held.DisposeAsync().AsTask().WaitAsync(store.Leases.LeaveTimeout, Scheduler.Time)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private async Task CampaignAsync(QuorumLocks locks, Func<LeaderTerm, CancellationToken, Task> work, CancellationToken stop)
    {
        QuorumError? lastLoggedError = null;
        var backoff = Backoff.Patient();
        while (!stop.IsCancellationRequested)
        {
            try
            {
                var held = await locks.AcquireAsync(name, stop).ConfigureAwait(false);
                lastLoggedError = null;
                var pause = await LeadAsync(held, work, stop).ConfigureAwait(false);
                await ReleaseAsync(held).ConfigureAwait(false);
                await Task.Delay(pause, time, stop).ConfigureAwait(false);
            }
            catch (QuorumException error)
            {
                if (error.Error != lastLoggedError)
                    log.LogWarning("Cannot acquire the lock {Lock}, and will retry: {Reason}", name, error.Message);
                lastLoggedError = error.Error;
                await backoff.PauseAsync(stop).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested)
            {
                // The host is stopping.
            }
        }
    }

    /// <summary>
    /// Runs the work and keeps the lock until it is lost, the host stops, or the work steps aside. Returns the delay before the next
    /// attempt to acquire the lock.
    /// </summary>
    private async Task<TimeSpan> LeadAsync(QuorumLock held, Func<LeaderTerm, CancellationToken, Task> work, CancellationToken stop)
    {
        using var leading = CancellationTokenSource.CreateLinkedTokenSource(held.Lost, stop);
        leaderships[held] = true;

        // The work logs its own errors. The lock is kept after the work completes, so that no other replica runs the work again.
        var working = work(new(held.FencingToken) { StillHeld = held.StillHeld }, leading.Token);
        await working.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var stepAside = working.Exception?.InnerException as StepAsideException;
        if (stepAside is null)
            await Task.Delay(Timeout.InfiniteTimeSpan, leading.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        leaderships.TryRemove(held, out _);
        if (stepAside is not null) log.LogWarning("This replica releases the lock {Lock}, because its service keeps failing", name);
        return stepAside?.Pause ?? TimeSpan.Zero;
    }
}
