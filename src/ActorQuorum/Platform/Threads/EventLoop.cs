using System.Collections.Concurrent;
using Akka.Dispatch;

namespace ActorQuorum.Platform.Threads;

/// <summary>
/// Runs actors one at a time, in the order in which they became ready. It borrows a thread from the pool while there is work.
/// </summary>
internal sealed class EventLoop(TimeProvider time, Action<Exception> onError) : IThreadPoolWorkItem
{
    // Messages to peers are sent after a pass. These two limits keep constant load and slow actors from delaying heartbeats.
    private const int RunsPerPass = 64;
    private static readonly TimeSpan s_timePerPass = TimeSpan.FromMilliseconds(10);

    [ThreadStatic]
    private static EventLoop? s_current;

    private readonly ConcurrentQueue<IRunnable> _ready = new();

    // These two lists are accessed only from the loop.
    private List<Action> _afterPass = [];
    private List<Action> _afterPassSpare = [];
    private int _isScheduled;

    /// <summary>The loop that runs on this thread; null if none does.</summary>
    public static EventLoop? Current => s_current;

    public void Execute(IRunnable work)
    {
        _ready.Enqueue(work);
        if (s_current != this) Schedule();
    }

    /// <summary>
    /// Runs an action at the end of the current pass, when the queue is empty or a limit is reached. Call only from the loop.
    /// </summary>
    public void AfterPass(Action action) => _afterPass.Add(action);

    void IThreadPoolWorkItem.Execute()
    {
        s_current = this;
        while (RunPass())
        {
        }

        s_current = null;

        // Work queued while the flag was still set did not schedule the loop, so check the queue again after clearing the flag.
        Interlocked.Exchange(ref _isScheduled, 0);
        if (!_ready.IsEmpty) Schedule();
    }

    private void Schedule()
    {
        if (Interlocked.CompareExchange(ref _isScheduled, 1, 0) == 0) ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
    }

    /// <summary>Runs queued work up to the limits. Returns false if there was none.</summary>
    private bool RunPass()
    {
        var (runs, startedAt) = (0, time.GetTimestamp());
        while (runs < RunsPerPass && _ready.TryDequeue(out var work))
        {
            runs++;
            RunGuarded(work);
            if (time.GetElapsedTime(startedAt) >= s_timePerPass) break;
        }

        if (_afterPass.Count == 0) return runs > 0;
        (_afterPass, _afterPassSpare) = (_afterPassSpare, _afterPass);
        foreach (var action in _afterPassSpare) RunGuarded(new ActionRunnable(action));
        _afterPassSpare.Clear();
        return true;
    }

    private void RunGuarded(IRunnable work)
    {
        try
        {
            work.Run();
        }
#pragma warning disable CA1031 // All actors of the node share this loop, so an exception must not stop it.
        catch (Exception cause)
#pragma warning restore CA1031
        {
            onError(cause);
        }
    }
}
