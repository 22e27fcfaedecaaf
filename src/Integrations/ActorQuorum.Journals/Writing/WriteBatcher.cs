using System.Diagnostics;
using ActorQuorum.JournalFormats;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Writing;

/// <summary>
/// Group commit for journal writes to one cluster: the writes that queue up while an append is in flight are combined into the next append,
/// so no write waits for a timer. One sender loop normally suffices, and up to four run while the queue is long.
/// </summary>
internal sealed class WriteBatcher(RecordCommitter committer)
{
    /// <summary>Writes are combined up to this size. A larger write gets its own append.</summary>
    public const int MaxBatchBytes = 256 << 10;

    private const int MaxSenders = 4;
    private const int LongQueue = 128;
    private const long MaxQueuedBytes = 256 << 20;

    private readonly Queue<RecordWrite> _queue = new();
    private long _queuedBytes;
    private int _senders;

    /// <summary>Whether the queue is long enough that another concurrent append is worth its fixed cost.</summary>
    private bool IsQueueLong => _queue.Count >= LongQueue || _queuedBytes >= MaxBatchBytes;

    /// <summary>Dequeues as many writes as fit in one append, and at least one if any is waiting.</summary>
    public static List<RecordWrite> TakeBatch(Queue<RecordWrite> waiting)
    {
        List<RecordWrite> batch = [];
        var keys = 0;
        var bytes = 0L;
        while (batch.Count < AppendBatch.MaxRecords && waiting.TryPeek(out var next))
        {
            keys += next.OperationCount;
            bytes += next.SizeBytes;
            if (batch.Count > 0 && (keys > AppendBatch.MaxKeys || bytes > MaxBatchBytes)) break;
            batch.Add(waiting.Dequeue());
        }

        return batch;
    }

    /// <summary>Queues a write, and returns its task. The previous write of the same persistence ID must have completed.</summary>
    public Task WriteAsync(RecordWrite write)
    {
        lock (_queue)
        {
            if (_queuedBytes + write.SizeBytes > MaxQueuedBytes)
                throw new QuorumException(QuorumError.Overloaded, $"{MaxQueuedBytes >> 20} MiB of events are waiting. Reduce the load");
            _queue.Enqueue(write);
            _queuedBytes += write.SizeBytes;
            if (_senders == MaxSenders || (_senders > 0 && !IsQueueLong)) return write.Task;
            _senders++;
        }

        _ = Scheduler.Run(SendAsync);
        return write.Task;
    }

    private async Task SendAsync()
    {
        // This loop sends the writes of many callers, so it must not run under the trace of the one that started it.
        Activity.Current = null;
        while (TakeBatch() is { } batch)
        {
            if (batch.Exists(write => write.CancellationToken.IsCancellationRequested))
                batch.RemoveAll(write => write.CancellationToken.IsCancellationRequested && write.TrySetCanceled(write.CancellationToken));
            if (batch.Count == 0) continue;
            var failure = await committer.CommitAsync(batch).AnyContext();

            // If the cluster has no leader, fail the waiting writes with the same error. They would otherwise run into Akka's timeout,
            // which does not name the cause.
            if (failure is QuorumException { Error: QuorumError.NoLeader or QuorumError.LeaderUnreachable })
                foreach (var write in TakeAll()) write.TrySetException(failure);
        }
    }

    /// <summary>Dequeues the next batch. Returns null if the calling sender is no longer needed, and must then stop.</summary>
    private List<RecordWrite>? TakeBatch()
    {
        lock (_queue)
        {
            if (_queue.Count == 0 || (_senders > 1 && !IsQueueLong))
            {
                _senders--;
                return null;
            }

            var batch = TakeBatch(_queue);
            _queuedBytes -= batch.Sum(write => write.SizeBytes);
            return batch;
        }
    }

    private RecordWrite[] TakeAll()
    {
        lock (_queue)
        {
            RecordWrite[] all = [.. _queue];
            _queue.Clear();
            _queuedBytes = 0;
            return all;
        }
    }
}
