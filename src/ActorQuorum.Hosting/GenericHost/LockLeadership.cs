using System.Collections.Concurrent;
using ActorQuorum.Locks;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.GenericHost;

/// <summary>The locks of the leader services that this host runs.</summary>
internal sealed class HeldLeaderships : ConcurrentDictionary<QuorumLock, bool>
{
    public bool HasAny => Keys.Any(held => held.IsHeld);
}

/// <summary>Thrown by work that keeps failing, so that another replica can try.</summary>
/// <param name="pause">How long this replica waits before it asks for the lock again.</param>
internal sealed class StepAsideException(TimeSpan pause) : Exception
{
    public TimeSpan Pause => pause;
}

/// <summary>Runs work on the one replica that holds a lock, once for each time that it gets the lock.</summary>
internal sealed class LockLeadership(
    QuorumStore store, string name, QuorumLockOptions? options, HeldLeaderships leaderships, TimeProvider time, ILogger log)
{
    public async Task RunAsync(Func<LeaderTerm, CancellationToken, Task> work, CancellationToken stop)
    {
        var locks = new QuorumLocks(store, options);
        try
        {
            await CompeteAsync(locks, work, stop).ConfigureAwait(false);
        }
        finally
        {
            await LeaveAsync(locks).ConfigureAwait(false);
        }
    }

    /// <summary>Does not wait through an outage. The lease then expires by itself.</summary>
    private async Task LeaveAsync(IAsyncDisposable held) =>
        await held.DisposeAsync().AsTask().WaitAsync(store.Leases.LeaveTimeout, Scheduler.Time)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private async Task CompeteAsync(QuorumLocks locks, Func<LeaderTerm, CancellationToken, Task> work, CancellationToken stop)
    {
        QuorumError? reported = null;
        var pauses = Backoff.Patient();
        while (!stop.IsCancellationRequested)
        {
            try
            {
                var held = await locks.AcquireAsync(name, stop).ConfigureAwait(false);
                reported = null;
                var pause = await LeadAsync(held, work, stop).ConfigureAwait(false);
                await LeaveAsync(held).ConfigureAwait(false);
                await Task.Delay(pause, time, stop).ConfigureAwait(false);
            }
            catch (QuorumException error)
            {
                if (error.Error != reported)
                    log.LogWarning("Cannot acquire the lock {Lock}, and will retry: {Reason}", name, error.Message);
                reported = error.Error;
                await pauses.PauseAsync(stop).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested)
            {
                // The host is stopping.
            }
        }
    }

    /// <summary>Returns the pause before the next request for the lock.</summary>
    private async Task<TimeSpan> LeadAsync(QuorumLock held, Func<LeaderTerm, CancellationToken, Task> work, CancellationToken stop)
    {
        using var leading = CancellationTokenSource.CreateLinkedTokenSource(held.Lost, stop);
        leaderships[held] = true;

        // The work reports its own errors. If it completes, no other replica may repeat it while this one leads.
        var working = work(new(held.FencingToken), leading.Token);
        await working.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var stepAside = working.Exception?.InnerException as StepAsideException;
        if (stepAside is null)
            await Task.Delay(Timeout.InfiniteTimeSpan, leading.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        leaderships.TryRemove(held, out _);
        if (stepAside is not null) log.LogWarning("This replica releases the lock {Lock}, because its service keeps failing", name);
        return stepAside?.Pause ?? TimeSpan.Zero;
    }
}
