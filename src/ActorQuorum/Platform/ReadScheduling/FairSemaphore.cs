namespace ActorQuorum.Platform.ReadScheduling;

/// <summary>
/// An asynchronous semaphore that serves its clients round-robin (fair queuing), so that however many requests one client has queued,
/// another client waits for only one of them. Used by <see cref="ReadScheduler"/>.
/// </summary>
/// <remarks>The queue is bounded only by the limits on pending requests and watch streams.</remarks>
internal sealed class FairSemaphore(int slots)
{
    private static readonly object s_localClient = new();

    private readonly Lock _gate = new();
    private readonly Dictionary<object, Queue<TaskCompletionSource>> _waiting = [];

    /// <summary>The keys of <see cref="_waiting"/>, in round-robin order.</summary>
    private readonly Queue<object> _clients = [];

    private int _free = slots;

    /// <summary>Acquires a slot if one is free, which implies that no client is waiting.</summary>
    public bool TryEnter()
    {
        lock (_gate)
        {
            if (_free == 0) return false;
            _free--;
            return true;
        }
    }

    /// <summary>Waits for a slot.</summary>
    /// <exception cref="TimeoutException">No slot was granted within <paramref name="maxWait"/>.</exception>
    public async Task EnterAsync(object? client, TimeSpan maxWait, TimeProvider time, CancellationToken cancellationToken)
    {
        if (AcquireOrEnqueue(client ?? s_localClient) is not { } waiter) return;
        try
        {
            await waiter.Task.WaitAsync(maxWait, time, cancellationToken).ConfigureAwait(false);
        }
        catch
        {
            // The slot may have been granted just now, in which case it must be released.
            if (!waiter.TrySetCanceled(CancellationToken.None)) Leave();
            throw;
        }
    }

    public void Leave()
    {
        lock (_gate)
        {
            while (_clients.TryDequeue(out var client))
            {
                var waiters = _waiting[client];
                var isGranted = false;
                while (!isGranted && waiters.TryDequeue(out var waiter)) isGranted = waiter.TrySetResult();
                if (waiters.Count > 0) _clients.Enqueue(client);
                else _waiting.Remove(client);
                if (isGranted) return;
            }

            _free++;
        }
    }

    /// <summary>Queues a waiter for a client, or returns null if a slot was free and has been acquired.</summary>
    private TaskCompletionSource? AcquireOrEnqueue(object client)
    {
        lock (_gate)
        {
            if (TryEnter()) return null;
            if (!_waiting.TryGetValue(client, out var waiters))
            {
                _waiting[client] = waiters = [];
                _clients.Enqueue(client);
            }

            while (waiters.TryPeek(out var oldest) && oldest.Task.IsCanceled) waiters.Dequeue();
            var waiter = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            waiters.Enqueue(waiter);
            return waiter;
        }
    }
}
