using System.Diagnostics;
using ActorQuorum.Commands;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Client.Watches;

/// <summary>
/// Reads the cluster's current revision for watches that start at the present, so that they can resume on another node without missing
/// events. The reads are coalesced: all watches that start during one read share the next one.
/// </summary>
/// <param name="read">Reads the current revision through the given keys, which the user must have permission to read.</param>
internal sealed class StartRevisions(Func<KeyInterval, Task<long>> read)
{
    private readonly Lock _gate = new();
    private List<Waiter> _reading = [];
    private List<Waiter> _next = [];
    private volatile bool _isReading;

    public bool HasWaiting => _isReading;

    public Task<long> ReadAsync(KeyInterval keys)
    {
        var waiter = new Waiter(keys);
        lock (_gate)
        {
            _next.Add(waiter);
            if (_isReading) return waiter.Task;
            _isReading = true;
        }

        _ = ReadForAllAsync();
        return waiter.Task;
    }

    /// <summary>
    /// Completes when every pending watch that overlaps <paramref name="written"/> has its start revision, or has failed.
    /// </summary>
    public Task WaitForAsync(WrittenKeys written)
    {
        lock (_gate) return (_next.FindLast(IsAffected) ?? _reading.FindLast(IsAffected))?.Task ?? Task.CompletedTask;

        bool IsAffected(Waiter waiter) => written.Overlaps(waiter.Keys);
    }

    private async Task ReadForAllAsync()
    {
        Activity.Current = null;
        while (TakeNext() is { Count: > 0 } batch)
        {
            for (var done = 0; done < batch.Count;)
            {
                var reading = read(batch[done].Keys);
                await ((Task)reading).AnyContext(ConfigureAwaitOptions.SuppressThrowing);

                // A permission error applies only to this watch, because the user may be allowed to read the other watches' keys.
                var end = reading.Exception?.InnerException is QuorumException { IsKeyDenied: true } ? done + 1 : batch.Count;
                while (done < end) batch[done++].SetFromTask(reading);
            }
        }
    }

    private List<Waiter> TakeNext()
    {
        lock (_gate)
        {
            _reading = _next;
            _next = [];
            _isReading = _reading.Count > 0;
            return _reading;
        }
    }

    private sealed class Waiter(KeyInterval keys) : TaskCompletionSource<long>(Scheduler.ContinueLater)
    {
        public KeyInterval Keys => keys;
    }
}
