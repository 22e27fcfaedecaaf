using System.Collections.Concurrent;
using ActorQuorum.Locks;
using ActorQuorum.Stores;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.GenericHost;

/// <summary>The locks of the leader services that this host runs.</summary>
internal sealed class HeldLeaderships : ConcurrentDictionary<QuorumLock, bool>
{
    public bool HasAny => Keys.Any(held => held.IsHeld);
}

/// <summary>Runs work on the one replica that holds a lock, once for each time that it gets the lock.</summary>
internal sealed class LockLeadership(QuorumStore store, string name, QuorumLockOptions? options, HeldLeaderships leaderships, ILogger log)
{
    private static readonly TimeSpan s_retryPause = TimeSpan.FromSeconds(1);

    public async Task RunAsync(Func<LeaderTerm, CancellationToken, Task> work, CancellationToken stop)
    {
        var locks = new QuorumLocks(store, options);
        await using var releasing = locks.ConfigureAwait(false);
        QuorumError? reported = null;
        while (!stop.IsCancellationRequested)
        {
            try
            {
                var held = await locks.AcquireAsync(name, stop).ConfigureAwait(false);
                reported = null;
                await using (held.ConfigureAwait(false)) await LeadAsync(held, work, stop).ConfigureAwait(false);
            }
            catch (QuorumException error)
            {
                if (error.Error != reported)
                    log.LogWarning("Cannot wait for the lock {Lock}, and will try again: {Reason}", name, error.Message);
                reported = error.Error;
                await Task.Delay(s_retryPause, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested)
            {
                // The host is stopping.
            }
        }
    }

    private async Task LeadAsync(QuorumLock held, Func<LeaderTerm, CancellationToken, Task> work, CancellationToken stop)
    {
        using var leading = CancellationTokenSource.CreateLinkedTokenSource(held.Lost, stop);
        leaderships[held] = true;

        // The work reports its own errors. If it completes, no other replica may repeat it while this one leads.
        await work(new(held.FencingToken), leading.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.Delay(Timeout.InfiniteTimeSpan, leading.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        leaderships.TryRemove(held, out _);
        if (!stop.IsCancellationRequested) log.LogWarning("The lock {Lock} was lost, so this replica waits for it again", name);
    }
}
