using ActorQuorum.AkkaHosting.Persistence.Access;

namespace ActorQuorum.AkkaHosting.Persistence.Journal;

/// <summary>Combines the writes that queue up while earlier transactions are in progress. No write waits for a timer.</summary>
internal sealed class WriteBatcher(RecordCommitter committer)
{
    /// <summary>Writes are combined up to this size. A larger write gets its own transaction.</summary>
    public const int MaxBatchBytes = 256 << 10;

    private const int MaxSenders = 8;
    private const long MaxQueuedBytes = 256 << 20;

    private readonly Queue<RecordWrite> _queue = new();
    private long _queuedBytes;
    private int _senders;

    /// <summary>Stores a record. The previous write of its persistence id must have completed.</summary>
    public Task WriteAsync(RecordWrite write)
    {
        lock (_queue)
        {
            if (_queuedBytes + write.SizeBytes > MaxQueuedBytes)
                throw new QuorumException(QuorumError.Overloaded, $"{MaxQueuedBytes >> 20} MiB of events are waiting. Reduce the load");
            _queue.Enqueue(write);
            _queuedBytes += write.SizeBytes;
            if (_senders == MaxSenders) return write.Task;
            _senders++;
        }

        _ = Task.Run(SendAsync);
        return write.Task;
    }

    private async Task SendAsync()
    {
        while (TakeBatch() is { } batch)
        {
            if (batch.Exists(write => write.CancellationToken.IsCancellationRequested))
                batch.RemoveAll(write => write.CancellationToken.IsCancellationRequested && write.TrySetCanceled(write.CancellationToken));
            if (batch.Count == 0) continue;
            var failure = await committer.CommitAsync(batch).ConfigureAwait(false);

            // Otherwise the waiting writes would run into Akka's timeout, which does not name the cause.
            if (failure is QuorumException { Error: QuorumError.NoLeader or QuorumError.LeaderUnreachable })
                foreach (var write in TakeAll()) write.TrySetException(failure);
        }
    }

    /// <summary>Returns null, and ends the calling sender, if the queue is empty.</summary>
    private List<RecordWrite>? TakeBatch()
    {
        lock (_queue)
        {
            if (_queue.Count == 0)
            {
                _senders--;
                return null;
            }

            List<RecordWrite> batch = [];
            var (operations, bytes) = (1, 0L);
            while (_queue.TryPeek(out var next))
            {
                (operations, bytes) = (operations + next.OperationCount, bytes + next.SizeBytes);
                if (batch.Count > 0 && (operations > Txn.MaxFlatOperations || bytes > MaxBatchBytes)) break;
                batch.Add(_queue.Dequeue());
                _queuedBytes -= next.SizeBytes;
            }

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
