using ActorQuorum.TestKit.Processes;
using ActorQuorum.TestKit.Runtime;

namespace ActorQuorum.TestKit.Cluster.Programs;

/// <summary>Detects code of a simulated program that runs on another thread. Such a run could not be replayed.</summary>
internal sealed class SimulationThread(Simulation simulation)
{
    /// <summary>.NET's default host starts these threads. They inherit the program's context, but run none of its code.</summary>
    private static readonly string?[] s_harmless = ["Console logger queue processing thread", ".NET File Watcher"];

    // The value flows into every task and continuation, and the handler runs on the thread that executes them.
    private static readonly AsyncLocal<SimulationThread?> s_owner = new(static change =>
    {
        if (change.CurrentValue is not { } owner) PoolGuest.OnContextLeft();
        else if (!owner.IsCurrent && !IsHarmless()) owner.CheckCurrent();
    });

    /// <summary>A thread that has inherited the program's context must not keep the run in memory.</summary>
    private readonly WeakReference<Simulation> _simulation = new(simulation);
    private volatile string? _foreignStack;

    /// <summary>The name and stack of the first other thread on which a program ran, or null.</summary>
    public string? ForeignStack => _foreignStack;

    /// <summary>
    /// Whether a real timer may fire without failing the run. A search rejects the application's timers when they start, so any that fires
    /// is a library's watchdog, such as Akka's circuit breaker around a call that a killed program has left unfinished.
    /// </summary>
    public bool IgnoresRealTimers { get; set; }

    public bool IsCurrent => _simulation.TryGetTarget(out var running) && running.ThreadId == Environment.CurrentManagedThreadId;

    /// <summary>Whether the running code stems from a program, on whatever thread.</summary>
    public bool IsInProgram => s_owner.Value == this;

    public ExecutionContext Context => field ??= CreateContext();

    /// <summary>Runs a step of a program.</summary>
    public void Run(Action step) => ExecutionContext.Run(Context, static step => ((Action)step!)(), step);

    /// <summary>Returns whether this is the simulation's thread. If not, the run fails, unless a real timer is ignored.</summary>
    public bool CheckCurrent()
    {
        if (IsCurrent) return true;
        if (_foreignStack is not null) return false;
        var stack = Environment.StackTrace;
        if (!IgnoresRealTimers || !stack.Contains("System.Threading.TimerQueueTimer", StringComparison.Ordinal))
            _foreignStack = $"'{Thread.CurrentThread.Name ?? "a new Thread"}'\n{stack}";
        return false;
    }

    /// <summary>On Windows, the file watcher is a callback of the pool. A program's own I/O is noticed when it continues.</summary>
    private static bool IsHarmless() =>
        s_harmless.Contains(Thread.CurrentThread.Name)
        || (OperatingSystem.IsWindows() && Environment.StackTrace.Contains("IOCompletionPoller", StringComparison.Ordinal));

    private ExecutionContext CreateContext()
    {
        var previous = s_owner.Value;
        s_owner.Value = this;
        var context = ExecutionContext.Capture()!;
        s_owner.Value = previous;
        return context;
    }
}
