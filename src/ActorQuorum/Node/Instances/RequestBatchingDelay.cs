using ActorQuorum.Platform.Threads;

namespace ActorQuorum.Node.Instances;

/// <summary>Briefly delays waking the NodeActor for new requests, so that more of the server's calls join the same group commit.</summary>
/// <remarks>
/// Calls that have already arrived wait in the thread pool's queue, so this work item requeues itself behind them until the queue is empty
/// or <see cref="Limit"/> has passed. An idle process therefore adds no delay. Inside a <see cref="ThreadBatch"/>, the actor is woken at
/// the end of the batch instead.
/// </remarks>
/// <param name="send">Sends the <c>RequestInbox</c> to the NodeActor. The next delay can begin only after that.</param>
/// <param name="time">Measures the delay.</param>
/// <param name="isPoolBusy">Whether the thread pool has queued work.</param>
internal sealed class RequestBatchingDelay(Action send, TimeProvider time, Func<bool> isPoolBusy) : IThreadPoolWorkItem
{
    public static readonly TimeSpan Limit = TimeSpan.FromMicroseconds(500);

    private long _beganAt;

    private Action SendNow => field ??= Send;

    public void Begin()
    {
        if (ThreadBatch.TryRunAfter(SendNow)) return;
        _beganAt = time.GetTimestamp();
        ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
    }

    void IThreadPoolWorkItem.Execute()
    {
        if (time.GetElapsedTime(_beganAt) < Limit && isPoolBusy())
        {
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
            return;
        }

        Send();
    }

    private void Send()
    {
        // Lend this thread to the actors' event loop, so that an idle loop can run here without waking another thread.
        EventLoop.Lend();
        send();
        EventLoop.EndLending();
    }
}
