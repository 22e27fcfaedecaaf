using System.Diagnostics;
using ActorQuorum.Commands;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Client.Watches;

/// <summary>Reads the current revision for watches that begin now. All that begin during one read share the next one.</summary>
/// <param name="read">Reads the revision, with the permission for the given keys.</param>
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

    /// <summary>Completes when each watch of these keys that has begun so far has its revision, or has failed.</summary>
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

                // The user may be permitted to read the keys of the others.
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
