using ActorQuorum.Platform.Threads;

namespace ActorQuorum.Node.Instances;

/// <summary>
/// Lets the server's calls that have already arrived join a batch. They wait in the thread pool's queue, so the inbox goes to the end of
/// that queue until it is empty, or until <see cref="Limit"/> has passed. In an idle process, a request does not wait. The calls of a
/// <see cref="ThreadBatch"/> leave at its end.
/// </summary>
/// <param name="send">Sends the inbox to the NodeActor. Only then can the next delay begin.</param>
/// <param name="time">Measures the delay.</param>
/// <param name="isPoolBusy">Whether the thread pool has queued work.</param>
internal sealed class InboxDelay(Action send, TimeProvider time, Func<bool> isPoolBusy) : IThreadPoolWorkItem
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
        EventLoop.Lend();
        send();
        EventLoop.EndLending();
    }
}
