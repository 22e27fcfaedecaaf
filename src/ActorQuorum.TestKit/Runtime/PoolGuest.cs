using System.Diagnostics;

namespace ActorQuorum.TestKit.Runtime;

/// <summary>A program's work in the pool's shared queue, such as a channel's reader or the rest of a method after Task.Yield.</summary>
/// <remarks>
/// The pool's thread that takes the work waits until the simulation gives it a turn. The simulation then waits until that thread leaves
/// the program's execution context. So only one thread runs at a time, in an order that the seed decides.
/// </remarks>
internal sealed class PoolGuest
{
    /// <summary>The method of <see cref="ExecutionContext"/> that returns to the previous context.</summary>
    public const string NestedRun = "RunInternal";

    private static readonly TimeSpan s_maxWait = TimeSpan.FromMinutes(5);
    private static readonly List<PoolGuest> s_expected = [];

    [ThreadStatic]
    private static PoolGuest? s_running;

    private readonly long _id;
    private readonly TaskCompletionSource<Func<IDisposable>?> _turn = new();
    private readonly TaskCompletionSource<Exception?> _ended = new();
    private IDisposable? _scope;

    // An exception in such work would end the process with all its tests. It fails one test instead, and costs one thread.
    static PoolGuest() => AppDomain.CurrentDomain.UnhandledException += (_, unhandled) =>
    {
        if (s_running is null) return;
        End(unhandled.ExceptionObject as Exception);
        new TaskCompletionSource().Task.Wait();
    };

    private PoolGuest(long id) => _id = id;

    public static PoolGuest Expect(long id)
    {
        var guest = new PoolGuest(id);
        lock (s_expected) s_expected.Add(guest);
        return guest;
    }

    /// <summary>Called on a thread of the pool, before it runs any work.</summary>
    public static void OnTaken(long id)
    {
        PoolGuest? guest;
        lock (s_expected)
        {
            guest = s_expected.Find(expected => expected._id == id);
            if (guest is null) return;
            s_expected.Remove(guest);
        }

        // The pool adds threads quickly while its own wait for tasks.
        if (guest._turn.Task.Result is not { } enter) return;
        guest._scope = enter();
        s_running = guest;
    }

    /// <summary>Ends the thread's turn, unless its work only calls back into the test, and will continue afterwards.</summary>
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

    /// <summary>Gives the work its turn, and returns its exception, if any.</summary>
    /// <param name="enter">Makes the guest's thread a part of the program, until its result is disposed.</param>
    public Exception? Run(Func<IDisposable> enter)
    {
        _turn.SetResult(enter);
        return _ended.Task.Wait(Debugger.IsAttached ? Timeout.InfiniteTimeSpan : s_maxWait)
            ? _ended.Task.Result
            : new TimeoutException($"its thread pool work has not finished within 5 real minutes, on .NET {Environment.Version}");
    }

    /// <summary>Forgets work that did not go to the shared queue.</summary>
    public void Dismiss()
    {
        lock (s_expected) s_expected.Remove(this);
        _turn.SetResult(null);
    }
}
