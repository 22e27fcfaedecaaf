using System.Text;
using ActorQuorum.TestKit.Processes;
using Akka.Dispatch;

namespace ActorQuorum.TestKit;

// The run loop and the checks around each step (one run of a mailbox or timer): that no other thread schedules work, and that the test's
// invariants hold. This part also builds the failure report.
public sealed partial class ActorSimulation
{
    /// <summary>The mailboxes that were seen waiting for an async handler. The failure report lists those that still wait.</summary>
    private readonly List<Mailbox> _suspendedMailboxes = [];
    private int _thread = Environment.CurrentManagedThreadId;
    private Mailbox? _currentMailbox;
    private volatile string? _error;

    internal void TraceFault(string fault) => Core.Trace.Add(TraceKind.Fault, fault);

    internal void ForgetMailboxesOf(string system) =>
        _suspendedMailboxes.RemoveAll(mailbox => AkkaInternals.FindPath(mailbox)?.Address.System == system);

    /// <summary>Returns whether a mailbox or timer may be scheduled. Only the simulation's thread may schedule work.</summary>
    internal bool Accepts(IRunnable? work)
    {
        if (Environment.CurrentManagedThreadId == _thread) return true;
        Fail($"{AkkaInternals.FindPath(work)?.ToString() ?? "the simulation"} was called from another thread. "
            + "Task.Run, Task.Delay, timeouts of Ask, real I/O, and PipeTo with an unfinished task do not use virtual time");
        return false;
    }

    internal void BeforeStep(IRunnable work)
    {
        _currentMailbox = work as Mailbox;

        // Leave Akka's system actors out of the trace. Their names come from a process-wide counter and differ from run to run.
        if (AkkaInternals.FindPath(work)?.ToString() is not { } path || path.Contains("/system/")) return;
        Core.Trace.Mix((ulong)Now.Ticks);
        foreach (var letter in path) Core.Trace.Mix(letter);
        if (Trace is not null) Core.Trace.AddUnhashed($"{nameof(TraceKind.Turn)} {path}");
    }

    internal void AfterStep(SimulatedProcess process)
    {
        if (_currentMailbox is not null && AkkaInternals.IsWaiting(_currentMailbox) && !_suspendedMailboxes.Contains(_currentMailbox))
            _suspendedMailboxes.Add(_currentMailbox);
        _currentMailbox = null;
        if (process.Failure is { } cause)
            throw CreateFailure($"a timer or scheduled action in {process.System.Name} failed: {cause.Message}", cause);
        ThrowIfFailed();
        foreach (var (holds, text) in _invariants)
            if (!holds()) throw CreateFailure($"invariant violated: {text}");
    }

    private void Fail(string error) => _error ??= error;

    private void ThrowIfFailed()
    {
        if (_error is { } error) throw CreateFailure(error);
    }

    /// <summary>Runs until the condition is true, and returns false if the virtual time <paramref name="within"/> passes first.</summary>
    private bool Run(Func<bool> isReached, TimeSpan within)
    {
        if (SimulatedProcess.Running is not null) throw new InvalidOperationException("an actor cannot control its own simulation");

        // Clear the synchronization context. Otherwise a context such as xunit's would run continuations on other threads.
        var context = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        _thread = Environment.CurrentManagedThreadId;
        try
        {
            var isDone = Core.RunUntil(isReached, within);
            ThrowIfFailed();
            return isDone;
        }
        catch (GuaranteeViolationException violation)
        {
            throw CreateFailure(violation.Message, violation);
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(context);
        }
    }

    private SimulationFailedException CreateFailure(string description, Exception? cause = null)
    {
        var text = new StringBuilder();
        text.AppendLine(FormattableString.Invariant($"seed {Seed}, after {Now.TotalSeconds} s: {description}"));
        foreach (var mailbox in _suspendedMailboxes.Where(AkkaInternals.IsWaiting))
            text.AppendLine($"{AkkaInternals.FindPath(mailbox)} waits for a task in an async handler");
        text.AppendLine("last events:");
        foreach (var line in Core.Trace.Latest) text.AppendLine(line);
        text.Append(FormattableString.Invariant($"to replay it: ActorSimulation.Replay({Seed}, test)"));
        return new(Seed, text.ToString(), cause);
    }
}
