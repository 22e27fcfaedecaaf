using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Cluster.Programs;

/// <summary>Detects code of a simulated program that runs on another thread. Such a run could not be replayed.</summary>
internal sealed class SimulationThread(Simulation simulation)
{
    // The value flows into every task and continuation, and the handler runs on the thread that executes them.
    private static readonly AsyncLocal<SimulationThread?> s_owner = new(static change => change.CurrentValue?.CheckCurrent());

    private ExecutionContext? _context;
    private volatile string? _foreignStack;

    /// <summary>Where a program first ran on another thread, or null.</summary>
    public string? ForeignStack => _foreignStack;

    /// <summary>Runs a step of a program.</summary>
    public void Run(Action step)
    {
        if (_context is null)
        {
            var previous = s_owner.Value;
            s_owner.Value = this;
            _context = ExecutionContext.Capture()!;
            s_owner.Value = previous;
        }

        ExecutionContext.Run(_context, static step => ((Action)step!)(), step);
    }

    /// <summary>Returns whether this is the simulation's thread. If not, the run fails.</summary>
    public bool CheckCurrent()
    {
        if (Environment.CurrentManagedThreadId == simulation.ThreadId) return true;
        _foreignStack ??= Environment.StackTrace;
        return false;
    }
}
