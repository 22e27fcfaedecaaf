using ActorQuorum.Scheduling;

namespace ActorQuorum.Node.Instances;

/// <summary>
/// Runs a limited number of long computations, such as hashing the whole store, each on a dedicated thread. On the thread pool they would
/// delay the actors' event loop and the peer sockets, which could cause an election.
/// </summary>
#pragma warning disable CA1001 // A SemaphoreSlim needs no disposal unless its wait handle is used.
internal sealed class LongRunningWorkLimiter(int maxThreads)
#pragma warning restore CA1001
{
    private readonly SemaphoreSlim _slots = new(maxThreads);

    /// <summary>Waits for a free slot, and runs <paramref name="work"/>.</summary>
    /// <exception cref="TimeoutException">No slot became free within <paramref name="maxWait"/>.</exception>
    public async Task<T> RunAsync<T>(Func<T> work, TimeSpan maxWait, CancellationToken cancellationToken)
    {
        if (!await _slots.WaitAsync(maxWait, cancellationToken).ConfigureAwait(false)) throw new TimeoutException();
        try
        {
            return await Scheduler.RunOnNewThread(work).ConfigureAwait(false);
        }
        finally
        {
            _slots.Release();
        }
    }
}
