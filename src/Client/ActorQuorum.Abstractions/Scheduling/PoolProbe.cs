using System.Collections.Concurrent;

namespace ActorQuorum.Scheduling;

/// <summary>
/// Measures how long work waits for the thread pool, by queuing empty work items. A process whose items do not start cannot do its work,
/// whether the pool is busy or hung. This class is thread-safe.
/// </summary>
internal sealed class PoolProbe(TimeProvider time) : IThreadPoolWorkItem
{
    /// <summary>When each item that has not started was queued. The pool starts them in this order.</summary>
    private readonly ConcurrentQueue<long> _queuedAt = new();

    public bool IsWaiting => !_queuedAt.IsEmpty;

    /// <summary>How long the oldest item that has not started has waited, or zero.</summary>
    public TimeSpan LongestWait => _queuedAt.TryPeek(out var timestamp) ? time.GetElapsedTime(timestamp) : TimeSpan.Zero;

    public void QueueItem()
    {
        _queuedAt.Enqueue(time.GetTimestamp());
        Scheduler.Queue(this);
    }

    void IThreadPoolWorkItem.Execute() => _queuedAt.TryDequeue(out _);
}
