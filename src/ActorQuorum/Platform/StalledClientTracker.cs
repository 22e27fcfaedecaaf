namespace ActorQuorum.Platform;

/// <summary>
/// Protects the server's memory from slow clients. It tracks the memory reservations of calls that are waiting for their client to read or
/// send. When a <see cref="MemoryBudget"/> is exhausted, it reclaims the memory of clients that have stalled, which aborts their calls, so
/// that they cannot starve the others.
/// </summary>
internal sealed class StalledClientTracker
{
    /// <summary>How long a client may pause before it counts as stalled.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromMilliseconds(500);

    private readonly Lock _gate = new();
    private readonly HashSet<Wait> _waits = [];

    /// <summary>Registers a reservation whose call is waiting for its client.</summary>
    /// <param name="memory">The reservation.</param>
    /// <param name="time">The clock.</param>
    /// <param name="done">Completes when the client has read or sent the data, which the call may notice much later.</param>
    public Wait Begin(MemoryReservation memory, TimeProvider time, Task? done = null)
    {
        var wait = new Wait(this, memory, time, done);
        lock (_gate) _waits.Add(wait);
        return wait;
    }

    /// <summary>Whether a large reservation in a budget is waiting for its client, and may therefore be released soon.</summary>
    public bool HasLarge(MemoryBudget budget)
    {
        lock (_gate) return _waits.Any(wait => wait.Memory.SizeBytes > MemoryBudget.SmallBytes && wait.Memory.Budget.IsPartOf(budget));
    }

    /// <summary>
    /// Reclaims the memory of stalled clients for a budget, largest first. Aborts no call unless doing so frees
    /// <paramref name="sizeBytes"/>.
    /// </summary>
    public bool TryReclaim(MemoryBudget budget, long sizeBytes)
    {
        lock (_gate)
        {
            if (_waits.Count == 0) return false;
            var stalled = _waits.Where(wait => wait.IsStalled && wait.Memory.Budget.IsPartOf(budget)).ToList();
            if (stalled.Sum(wait => wait.Memory.SizeBytes) < sizeBytes) return false;
            foreach (var wait in stalled.OrderByDescending(wait => wait.Memory.SizeBytes).TakeWhile(_ => sizeBytes > 0))
            {
                sizeBytes -= wait.Memory.SizeBytes;
                _waits.Remove(wait);
                wait.Reclaim();
            }

            return true;
        }
    }

    /// <summary>One wait for a client. Dispose it afterwards, and then check whether the reservation still has its memory.</summary>
    internal sealed class Wait(StalledClientTracker waits, MemoryReservation memory, TimeProvider time, Task? done) : IDisposable
    {
        private readonly TaskCompletionSource _reclaimed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly ClientTimeout _grace = new(time, Grace);

        public MemoryReservation Memory => memory;

        /// <summary>Completes if the memory was reclaimed. The owner must then abort the call.</summary>
        public Task Reclaimed => _reclaimed.Task;

        public bool IsStalled => _grace.HasExpired && done?.IsCompleted != true;

        public void ReportProgress() => _grace.Restart();

        public void Reclaim()
        {
            memory.Dispose();
            _reclaimed.SetResult();
        }

        public void Dispose()
        {
            lock (waits._gate) waits._waits.Remove(this);
            _grace.Dispose();
        }
    }
}
