using System.Collections.Concurrent;
using ActorQuorum.Scheduling;
using Akka.Dispatch;

namespace ActorQuorum.Platform.Threads;

/// <summary>
/// A single-threaded executor on which all actors of a node run, one at a time, in the order in which they became ready. This avoids a
/// thread switch for each message between them.
/// </summary>
/// <remarks>
/// The loop works in *passes*: it runs a limited number of ready actors, and then the deferred actions, such as sending messages to peers.
/// It owns no thread, and runs on one of these:
/// <list type="number">
/// <item>Normally, a thread pool thread, for as long as there is work.</item>
/// <item>A *lent* thread. Waking a pool thread costs more than a short pass, so a thread that sends a message and has nothing else to do
/// brackets the send with <see cref="Lend"/> and <see cref="EndLending"/>, and runs the first pass itself.</item>
/// <item><see cref="UrgentThreads"/>, while the application has blocked the pool, so that the node keeps its role and its leases.</item>
/// </list>
/// </remarks>
internal sealed class EventLoop(TimeProvider time, Action<Exception> onError) : IThreadPoolWorkItem
{
    // Messages to peers are sent after a pass. These two limits keep constant load and slow actors from delaying heartbeats.
    private const int RunsPerPass = 64;
    private static readonly TimeSpan s_timePerPass = TimeSpan.FromMilliseconds(10);

    /// <summary>The pool counts as blocked if it has not started the loop within this time.</summary>
    private const int MaxPoolDelayMs = 50;

    /// <summary>How long the loop avoids a blocked pool before it tries the pool again.</summary>
    private const int PoolAvoidanceMs = 2000;

    [ThreadStatic]
    private static EventLoop? s_current;

    [ThreadStatic]
    private static bool s_isLent;

    /// <summary>The loop that was woken on this thread while it was lent.</summary>
    [ThreadStatic]
    private static EventLoop? s_woken;

    /// <summary>The actions that <see cref="RunAfterWork"/> has deferred until <see cref="EndLending"/>.</summary>
    [ThreadStatic]
    private static Queue<Action>? s_deferredActions;

    private readonly ConcurrentQueue<IRunnable> _ready = new();

    // These two lists are accessed only from the loop.
    private List<Action> _afterPass = [];
    private List<Action> _afterPassSpare = [];
    private int _isScheduled;

    /// <summary>The time at which the loop entered the pool's queue, or zero. The thread that clears it runs the loop.</summary>
    private long _queuedAtMs;
    private long _avoidsPoolUntilMs;

    /// <summary>The loop that runs on this thread; null if none does.</summary>
    public static EventLoop? Current => s_current;

    /// <summary>The loop that this lent thread is about to run, if any.</summary>
    public static EventLoop? Woken => s_woken;

    /// <summary>Offers this thread to the next idle loop that it wakes. Call <see cref="EndLending"/> before the thread blocks.</summary>
    public static void Lend() => s_isLent = s_current is null;

    /// <summary>Runs one pass of the loop that this thread has woken, if any, and leaves the remaining work to the thread pool.</summary>
    /// <param name="hasTime">Whether this thread is still free. If not, the thread pool gets all the work.</param>
    public static void EndLending(bool hasTime = true)
    {
        var loop = s_woken;
        (s_isLent, s_woken) = (false, null);
        loop?.Run(maxPasses: hasTime ? 1 : 0);
        while (s_deferredActions?.TryDequeue(out var action) == true) action();
    }

    /// <summary>Runs an action after the actors that this thread is running or is about to run, or at once if there are none.</summary>
    public static void RunAfterWork(Action action)
    {
        if (s_current is { } loop) loop.AfterPass(action);
        else if (s_isLent) (s_deferredActions ??= new()).Enqueue(action);
        else action();
    }

    public void Execute(IRunnable work)
    {
        _ready.Enqueue(work);
        if (s_current != this) Schedule();
    }

    /// <summary>
    /// Runs an action at the end of the current pass, when the queue is empty or a limit is reached. Call only from the loop.
    /// </summary>
    public void AfterPass(Action action) => _afterPass.Add(action);

    /// <summary>
    /// Moves the loop to one of the dedicated <see cref="UrgentThreads"/> if the pool has not started it in time. The node's timer calls
    /// this on each tick. Sending a message could not trigger this check, because Akka does not schedule an actor that is already waiting
    /// to run.
    /// </summary>
    public void LeaveBlockedPool()
    {
        var queuedAtMs = Volatile.Read(ref _queuedAtMs);
        if (queuedAtMs == 0 || Environment.TickCount64 - queuedAtMs < MaxPoolDelayMs) return;
        if (Interlocked.CompareExchange(ref _queuedAtMs, 0, queuedAtMs) != queuedAtMs) return;
        _avoidsPoolUntilMs = Environment.TickCount64 + PoolAvoidanceMs;
        Start();
    }

    void IThreadPoolWorkItem.Execute()
    {
        if (Interlocked.Exchange(ref _queuedAtMs, 0) != 0) Run(long.MaxValue);
    }

    private void Run(long maxPasses)
    {
        s_current = this;
        while (maxPasses-- > 0 && RunPass())
        {
        }

        s_current = null;
        var hasActions = _afterPass.Count > 0;

        // Work queued while the flag was still set did not schedule the loop, so check the queue again after clearing the flag.
        Interlocked.Exchange(ref _isScheduled, 0);
        if (!_ready.IsEmpty || hasActions) Schedule();
    }

    private void Schedule()
    {
        if (Interlocked.CompareExchange(ref _isScheduled, 1, 0) == 0) Start();
    }

    private void Start()
    {
        var nowMs = Environment.TickCount64;
        if (s_isLent && s_woken is null)
        {
            s_woken = this;
        }
        else if (nowMs < _avoidsPoolUntilMs)
        {
            UrgentThreads.Run(() => Run(long.MaxValue));
        }
        else
        {
            Volatile.Write(ref _queuedAtMs, nowMs);
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        }
    }

    /// <summary>Runs queued work up to the limits. Returns false if there was none.</summary>
    private bool RunPass()
    {
        var (runs, startedAt) = (0, time.GetTimestamp());
        while (runs < RunsPerPass && _ready.TryDequeue(out var work))
        {
            runs++;
            RunGuarded(work, static work => work.Run());
            if (time.GetElapsedTime(startedAt) < s_timePerPass) continue;
            ThreadPoolSizer.Process?.ExpectLongWork();
            break;
        }

        if (_afterPass.Count == 0) return runs > 0;
        (_afterPass, _afterPassSpare) = (_afterPassSpare, _afterPass);
        foreach (var action in _afterPassSpare) RunGuarded(action, static action => action());
        _afterPassSpare.Clear();
        return true;
    }

    private void RunGuarded<T>(T work, Action<T> run)
    {
        try
        {
            run(work);
        }
        catch (Exception cause)
        {
            // All actors of the node share this loop, so an exception must not stop it.
            onError(cause);
        }
    }
}
