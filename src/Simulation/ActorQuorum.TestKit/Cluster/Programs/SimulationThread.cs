using ActorQuorum.TestKit.Processes;
using ActorQuorum.TestKit.Runtime;

namespace ActorQuorum.TestKit.Cluster.Programs;

/// <summary>
/// Detects when code of a simulated program (application process) runs on a thread other than the simulation's, which would make the run
/// impossible to replay.
/// </summary>
/// <remarks>
/// Program code runs under an <see cref="ExecutionContext"/> that carries an async-local marker. The marker flows into every task, timer
/// and thread that the code starts, and its change handler checks the thread on which the context is restored.
/// </remarks>
internal sealed class SimulationThread(Simulation simulation)
{
    /// <summary>.NET's default host starts these threads. They inherit the program's context, but run none of its code.</summary>
    private static readonly string?[] s_harmlessThreadNames = ["Console logger queue processing thread", ".NET File Watcher"];

    // The value flows into every task and continuation, and the handler runs on the thread that executes them.
    private static readonly AsyncLocal<SimulationThread?> s_owner = new(static change =>
    {
        // No marker means that this thread has just left a program's code. PoolGuest, which lends thread pool threads to the simulation,
        // needs to know that. A marker on a foreign thread is the violation that CheckCurrent records.
        if (change.CurrentValue is not { } owner) PoolGuest.OnContextLeft();
        else if (!owner.IsCurrent && !IsHarmless()) owner.CheckCurrent();
    });

    /// <summary>
    /// A weak reference, so that a thread which has inherited the program's context does not keep the simulation in memory.
    /// </summary>
    private readonly WeakReference<Simulation> _simulation = new(simulation);
    private volatile string? _foreignStack;

    /// <summary>The name and stack of the first other thread on which a program ran, or null.</summary>
    public string? ForeignStack => _foreignStack;

    /// <summary>
    /// Whether a real timer may fire without failing the run. It is set during a fault search (a randomized test), which detects the
    /// application's real timers when they are created. Any real timer that still fires belongs to a library, such as Akka's circuit
    /// breaker timing out a call that a killed program left unfinished.
    /// </summary>
    public bool IgnoresRealTimers { get; set; }

    public bool IsCurrent => _simulation.TryGetTarget(out var running) && running.ThreadId == Environment.CurrentManagedThreadId;

    /// <summary>Whether the running code was started by a program, regardless of the thread that it is on.</summary>
    public bool IsInProgram => s_owner.Value == this;

    public ExecutionContext Context => field ??= CreateContext();

    public void Run(Action step) => ExecutionContext.Run(Context, static step => ((Action)step!)(), step);

    /// <summary>
    /// Returns whether the caller is on the simulation's thread. If not, this records the stack so that the run fails, unless the caller is
    /// a real timer and <see cref="IgnoresRealTimers"/> is set.
    /// </summary>
    public bool CheckCurrent()
    {
        if (IsCurrent) return true;
        if (_foreignStack is not null) return false;
        var stack = Environment.StackTrace;
        if (!IgnoresRealTimers || !stack.Contains("System.Threading.TimerQueueTimer"))
            _foreignStack = $"'{Thread.CurrentThread.Name ?? "a new Thread"}'\n{stack}";
        return false;
    }

    /// <summary>
    /// Whether the current thread is .NET infrastructure that runs no program code. On Windows, the file watcher uses an I/O completion
    /// callback instead of a named thread. Ignoring those is safe, because a program's own I/O is still detected when its continuation
    /// runs.
    /// </summary>
    private static bool IsHarmless() =>
        s_harmlessThreadNames.Contains(Thread.CurrentThread.Name)
        || (OperatingSystem.IsWindows() && Environment.StackTrace.Contains("IOCompletionPoller"));

    private ExecutionContext CreateContext()
    {
        var previous = s_owner.Value;
        s_owner.Value = this;
        var context = ExecutionContext.Capture()!;
        s_owner.Value = previous;
        return context;
    }
}
