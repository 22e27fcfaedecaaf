using System.Diagnostics;

namespace ActorQuorum.TestKit.Runtime;

/// <summary>
/// Controls a work item of a simulated application that went to the thread pool's global queue, such as a channel's reader or the
/// continuation of <c>Task.Yield</c>. Such an item cannot be removed from the queue, so it runs on a real pool thread as a <i>guest</i> of
/// the simulation.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>The pool thread that dequeues the item blocks in <see cref="OnDequeued"/>.</item>
/// <item>When the seed selects the item, <see cref="Run"/> releases that thread and blocks the simulation's thread.</item>
/// <item>When the pool thread leaves the application's execution context, the simulation continues.</item>
/// </list>
/// Only one of the two threads runs at a time, so the order stays deterministic.
/// </remarks>
internal sealed class PoolGuest
{
    /// <summary>
    /// The name of the private <see cref="ExecutionContext"/> method that runs a callback in another context and then restores the previous
    /// one.
    /// </summary>
    public const string NestedRun = "RunInternal";

    private static readonly TimeSpan s_maxWait = TimeSpan.FromMinutes(5);
    private static readonly List<PoolGuest> s_expected = [];

    [ThreadStatic]
    private static PoolGuest? s_running;

    private readonly long _id;
    private readonly Action? _onArrived;
    private readonly TaskCompletionSource _arrived = new();

    /// <summary>Completes with the argument of <see cref="Run"/>, or with null if the guest was dismissed.</summary>
    private readonly TaskCompletionSource<Func<IDisposable>?> _permissionToRun = new();
    private readonly TaskCompletionSource<Exception?> _ended = new();
    private IDisposable? _scope;

    // An unhandled exception in a guest would terminate the whole test process. Fail one test instead, and block the thread forever so that
    // the runtime never gets to terminate the process.
    static PoolGuest() => AppDomain.CurrentDomain.UnhandledException += (_, unhandled) =>
    {
        if (s_running is null) return;
        End(unhandled.ExceptionObject as Exception);
        new TaskCompletionSource().Task.Wait();
    };

    private PoolGuest(long id, Action? onArrived)
    {
        _id = id;
        _onArrived = onArrived;
    }

    /// <summary>Holds up the pool thread that is going to run the work item or timer with this hash code.</summary>
    /// <param name="id">The hash code.</param>
    /// <param name="onArrived">Runs on that thread before it waits.</param>
    public static PoolGuest Expect(long id, Action? onArrived = null)
    {
        var guest = new PoolGuest(id, onArrived);
        lock (s_expected) s_expected.Add(guest);
        return guest;
    }

    /// <summary>
    /// Called on a pool thread that has dequeued a work item, before it runs the item. Blocks if the item belongs to a simulation.
    /// </summary>
    public static void OnDequeued(long id)
    {
        PoolGuest? guest;
        lock (s_expected)
        {
            guest = s_expected.Find(expected => expected._id == id);
            if (guest is null) return;
            s_expected.Remove(guest);
        }

        guest._onArrived?.Invoke();
        guest._arrived.SetResult();

        // Block on a task, because the pool quickly adds threads when its own threads are waiting for tasks.
        if (guest._permissionToRun.Task.Result is not { } enter) return;
        guest._scope = enter();
        s_running = guest;
    }

    /// <summary>
    /// Called when a thread leaves the application's execution context. That normally means that the work item has finished, so control
    /// returns to the simulation. If <see cref="NestedRun"/> is on the stack, the item is only running a callback in another context, and
    /// will continue afterwards.
    /// </summary>
    public static void OnContextLeft()
    {
        if (s_running is not null && !new StackTrace().GetFrames().Any(frame => frame.GetMethod()?.Name == NestedRun)) End(error: null);
    }

    private static void End(Exception? error)
    {
        if (s_running is not { } guest) return;
        s_running = null;
        guest._scope!.Dispose();
        guest._ended.SetResult(error);
    }

    /// <summary>Returns whether a pool thread has arrived with the work item within the timeout.</summary>
    public bool WaitForThread(TimeSpan timeout) => _arrived.Task.Wait(timeout);

    /// <summary>Lets the work item run, waits for it, and returns its exception, if any.</summary>
    /// <param name="enter">Called on the pool thread to install the application's thread-local state, until its result is disposed.</param>
    public Exception? Run(Func<IDisposable> enter)
    {
        _permissionToRun.SetResult(enter);
        return _ended.Task.Wait(Debugger.IsAttached ? Timeout.InfiniteTimeSpan : s_maxWait)
            ? _ended.Task.Result
            : new TimeoutException($"its thread pool work has not finished within 5 real minutes, on .NET {Environment.Version}");
    }

    /// <summary>Discards this guest, because its work item will not reach a pool thread after all.</summary>
    public void Dismiss()
    {
        lock (s_expected) s_expected.Remove(this);
        _permissionToRun.SetResult(null);
    }
}
