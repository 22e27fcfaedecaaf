using ActorQuorum.Core;
using ActorQuorum.TestKit.Timelines;
using Akka.Dispatch;

namespace ActorQuorum.TestKit.Processes;

/// <summary>
/// The discrete-event loop at the heart of the deterministic simulator. It runs all simulated processes on a single thread in virtual time,
/// so that the same seed gives the same run. Each step runs a ready actor mailbox, chosen at random, or if none is ready, advances the time
/// to the next scheduled event and runs that.
/// </summary>
internal sealed class Simulation(ulong seed)
{
    private readonly PriorityQueue<Action, (TimeSpan Due, long Sequence)> _events = new();
    private readonly List<(SimulatedProcess Process, IRunnable Mailbox)> _ready = [];
    private long _sequence;
    private TimeSpan _lastStepTime;
    private int _stepsAtMoment;

    public SplitMix64 Random { get; } = new(seed);

    /// <summary>The virtual time since the start.</summary>
    public TimeSpan Now { get; private set; }

    public SimulationTrace Trace => field ??= new(this);

    public bool HasReadyActors => _ready.Count > 0;

    public Timeline Timeline { get; } = new();

    /// <summary>The thread that last drove the simulation. An async test can continue on another one.</summary>
    public int ThreadId { get; set; } = Environment.CurrentManagedThreadId;

    /// <summary>The number of mailbox runs and scheduled events so far.</summary>
    public long Steps { get; private set; }

    /// <summary>
    /// Sorts the ready mailboxes before one is chosen. This is needed if an actor has several children, because Akka lists them in an order
    /// that differs between processes.
    /// </summary>
    public Comparison<IRunnable>? Order { get; set; }

    /// <summary>The maximum number of steps before virtual time must advance. Exceeding it indicates an endless message loop.</summary>
    public int MaxStepsPerMoment { get; init; } = 1_000_000;

    /// <summary>Schedules a mailbox. The seed determines the order.</summary>
    public void Schedule(SimulatedProcess process, IRunnable mailbox)
    {
        var at = _ready.Count;
        while (Order is not null && at > 0 && Order(mailbox, _ready[at - 1].Mailbox) < 0) at--;
        _ready.Insert(at, (process, mailbox));
    }

    public void After(TimeSpan delay, Action action) => _events.Enqueue(action, (Now + delay, _sequence++));

    /// <summary>Runs until <paramref name="isReached"/> is true or <paramref name="within"/> has elapsed in virtual time.</summary>
    /// <returns>Whether the condition became true.</returns>
    public bool RunUntil(Func<bool> isReached, TimeSpan within)
    {
        if (SimulatedProcess.Running is not null)
            throw new InvalidOperationException("only the test can advance time: in a program, await Task.Delay(delay, program.Time)");
        ThreadId = Environment.CurrentManagedThreadId;
        var deadline = Now + within;
        while (!isReached())
        {
            if (_ready.Count == 0 && (!_events.TryPeek(out _, out var next) || next.Due > deadline))
            {
                // The time may already be past the deadline, because a step with a blocking wait runs the simulation recursively.
                if (Now < deadline) Now = deadline;
                return isReached();
            }

            Step();
        }

        return true;
    }

    public void RunFor(TimeSpan duration) => RunUntil(static () => false, duration);

    private void Step()
    {
        if (_ready.Count > 0)
        {
            var index = (int)Random.Below(_ready.Count);
            var (process, mailbox) = _ready[index];

            // If the list need not stay sorted, remove in constant time by moving the last element into the gap.
            if (Order is null)
            {
                _ready[index] = _ready[^1];
                index = _ready.Count - 1;
            }

            _ready.RemoveAt(index);
            process.RunMailbox(mailbox);
        }
        else if (_events.TryDequeue(out var action, out var at))
        {
            Now = at.Due;
            action();
        }

        Steps++;
        RequireProgress();
    }

    private void RequireProgress()
    {
        if (Now != _lastStepTime)
        {
            _lastStepTime = Now;
            _stepsAtMoment = 0;
        }

        if (++_stepsAtMoment > MaxStepsPerMoment)
            throw new GuaranteeViolationException(
                "TimeMovesOn",
                FormattableString.Invariant($"more than {MaxStepsPerMoment} steps at {Now.TotalSeconds} s without time advancing"));
    }
}
