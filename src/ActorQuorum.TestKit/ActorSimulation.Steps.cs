using System.Text;
using ActorQuorum.TestKit.Actors;
using ActorQuorum.TestKit.Processes;
using Akka.Actor;
using Akka.Dispatch;

namespace ActorQuorum.TestKit;

/// <content>The checks around each step of an actor.</content>
public sealed partial class ActorSimulation
{
    private readonly List<Mailbox> _waiting = [];
    private int _thread = Environment.CurrentManagedThreadId;
    private Mailbox? _served;
    private volatile string? _error;

    internal void Note(string fault) => Core.Trace.Add(Now, TraceKind.Fault, fault);

    internal void Forget(string system) => _waiting.RemoveAll(mailbox => AkkaInternals.PathOf(mailbox)?.Address.System == system);

    /// <summary>Returns whether a mailbox or timer may be scheduled. Only the simulation's thread may schedule work.</summary>
    internal bool Accepts(IRunnable? work)
    {
        if (Environment.CurrentManagedThreadId == _thread) return true;
        Fail($"{AkkaInternals.PathOf(work)?.ToString() ?? "the simulation"} was reached from another thread. "
            + "Task.Run, Task.Delay, timeouts of Ask, real I/O, and PipeTo with an unfinished task do not use virtual time");
        return false;
    }

    internal void BeforeStep(IRunnable work)
    {
        _served = work as Mailbox;

        // Akka numbers its system actors per process, not per actor system, so their names differ from run to run.
        if (AkkaInternals.PathOf(work)?.ToString() is not { } path || path.Contains("/system/", StringComparison.Ordinal)) return;
        Core.Trace.Mix((ulong)Now.Ticks);
        foreach (var letter in path) Core.Trace.Mix(letter);
        if (Trace is not null) Core.Trace.Note(Now, $"{nameof(TraceKind.Turn)} {path}");
    }

    internal void AfterStep(SimulatedProcess process)
    {
        if (_served is not null && AkkaInternals.IsWaiting(_served) && !_waiting.Contains(_served)) _waiting.Add(_served);
        _served = null;
        if (process.Failure is { } cause)
            throw Failure($"a timer or scheduled action in {process.System.Name} failed: {cause.Message}", cause);
        ThrowError();
        foreach (var (holds, text) in _invariants)
            if (!holds()) throw Failure($"no longer holds: {text}");
    }

    private static int ByPath(IRunnable left, IRunnable right)
    {
        var (one, other) = (AkkaInternals.PathOf(left), AkkaInternals.PathOf(right));
        var bySystem = string.CompareOrdinal(one?.Address.System, other?.Address.System);
        return bySystem != 0 ? bySystem : Comparer<ActorPath?>.Default.Compare(one, other);
    }

    private void Fail(string error) => _error ??= error;

    private void ThrowError()
    {
        if (_error is { } error) throw Failure(error);
    }

    private bool Run(Func<bool> isReached, TimeSpan within)
    {
        if (SimulatedProcess.Running is not null) throw new InvalidOperationException("an actor cannot control its own simulation");

        // With a synchronization context, such as xunit's, tasks would continue on other threads.
        var context = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        _thread = Environment.CurrentManagedThreadId;
        try
        {
            var isDone = Core.RunUntil(isReached, within);
            ThrowError();
            return isDone;
        }
        catch (GuaranteeViolationException endless)
        {
            throw Failure(endless.Message, endless);
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(context);
        }
    }

    private SimulationFailedException Failure(string what, Exception? cause = null)
    {
        var text = new StringBuilder();
        text.AppendLine(FormattableString.Invariant($"seed {Seed}, after {Now.TotalSeconds} s: {what}"));
        foreach (var mailbox in _waiting.Where(AkkaInternals.IsWaiting))
            text.AppendLine($"{AkkaInternals.PathOf(mailbox)} waits for a task in an async handler");
        text.AppendLine("last events:");
        foreach (var line in Core.Trace.Latest) text.AppendLine(line);
        text.Append(FormattableString.Invariant($"to replay it: ActorSimulation.Replay({Seed}, test)"));
        return new(Seed, text.ToString(), cause);
    }
}
