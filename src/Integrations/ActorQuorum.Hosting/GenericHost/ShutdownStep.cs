using ActorQuorum.Scheduling;

namespace ActorQuorum.GenericHost;

/// <summary>
/// A step of the host's shutdown that gets a few seconds even if the host's shutdown timeout has expired. All hosted services share that
/// timeout, so a web server with one open response can use it up before a lock was released or a node has stopped.
/// </summary>
internal sealed class ShutdownStep(Task work)
{
    private static readonly TimeSpan s_minTime = TimeSpan.FromSeconds(5);

    private readonly Task _minWait = work.WaitAsync(s_minTime, Scheduler.Time);

    /// <summary>
    /// Waits until the work has completed, or until both the host's timeout and the step's own time have expired. Only a failure of the
    /// work is thrown, because any exception from a hosted service's <c>StopAsync</c> crashes the process.
    /// </summary>
    public async Task WaitAsync(CancellationToken shutdownTimeout)
    {
        await _minWait.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await work.WaitAsync(shutdownTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (work.IsFaulted) await work.ConfigureAwait(false);
    }
}
