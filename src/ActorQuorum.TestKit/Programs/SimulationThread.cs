namespace ActorQuorum.TestKit.Programs;

/// <summary>Detects code of a simulated program that runs on another thread. Such a run could not be replayed.</summary>
internal sealed class SimulationThread
{
    // The value flows into every task and continuation, and the handler runs on the thread that executes them.
    private static readonly AsyncLocal<SimulationThread?> s_owner = new(static change => change.CurrentValue?.CheckCurrent());

    private int _id;
    private ExecutionContext? _context;
    private volatile string? _foreignStack;

    /// <summary>Runs a step of a program. The first call determines the thread.</summary>
    public void Run(Action step)
    {
        if (_context is null)
        {
            _id = Environment.CurrentManagedThreadId;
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
        if (Environment.CurrentManagedThreadId == _id) return true;
        _foreignStack ??= Environment.StackTrace;
        return false;
    }

    public void ThrowIfLeft()
    {
        if (_foreignStack is not { } stack) return;
        throw new GuaranteeViolationException(
            "OneThread",
            "a simulated program ran on another thread: use Scheduler instead of ConfigureAwait, Task.Run, CancelAsync and "
            + $"the system clock\n{stack}");
    }
}
