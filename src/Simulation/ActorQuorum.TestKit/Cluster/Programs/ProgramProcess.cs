using ActorQuorum.Core;
using ActorQuorum.Scheduling;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Cluster.Programs;

/// <summary>
/// A simulated process for the simulator's own async code, such as a workload or a gRPC server. It installs a
/// <see cref="SynchronizationContext"/> that schedules continuations on the simulation's thread after a small random delay, so that they
/// are deterministic, and pause and crash with the process.
/// </summary>
internal sealed class ProgramProcess
{
    private static readonly TimeSpan s_maxTaskDelay = TimeSpan.FromMicroseconds(200);

    private readonly ProgramHost _host;
    private readonly Context _context;

    /// <summary>
    /// The context in which ActorQuorum's libraries resume after an await. A continuation runs inline only if its context is the current
    /// one, and this context never is, so their continuations always go through the simulation's queue.
    /// </summary>
    private readonly Context _libraryContext;

    public ProgramProcess(ProgramHost host, string name, SimulatedProcess process)
    {
        _host = host;
        Name = name;
        Process = process;
        _context = new(this);
        _libraryContext = new(this);
        process.RunStep = step => Run(_context, step);
        process.Stepped = EndStep;
    }

    public string Name { get; }

    public SimulatedProcess Process { get; }

    public TimeProvider Time => Process.Clock;

    /// <summary>Whether the process is paused, or has just resumed and may have overdue timers.</summary>
    public bool IsPaused => _host.Cluster.Now <= Process.PausedUntil;

    /// <summary>Called after each simulation step, in the context of this process.</summary>
    public Action? Stepped { get; set; }

    private SplitMix64 Random => _host.Random;

    /// <summary>Starts a task. If it throws, the simulation fails.</summary>
    public void Start(Func<Task> work) => Process.After(TimeSpan.Zero, () => _ = GuardAsync(work));

    /// <summary>
    /// Runs an action in the context of this process immediately, even during a pause. If it throws, the simulation fails after the step.
    /// </summary>
    public void Run(Action action) => Run(_context, action);

    /// <summary>Waits for a random time on the program's clock.</summary>
    public Task DelayAsync(TimeSpan max) => Task.Delay(Random.Between(TimeSpan.FromMilliseconds(1), max), Time);

    private async Task GuardAsync(Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (Exception error)
        {
            // The step rethrows the exception.
            Process.Lifetime.Fail(error);
        }
    }

    private void Run(Context context, Action action)
    {
        var previous = SynchronizationContext.Current;
        var previousAmbient = SchedulingContext.Ambient;
        SynchronizationContext.SetSynchronizationContext(context);
        SchedulingContext.Ambient = _libraryContext;
        Process.Lifetime.Guard(() => _host.Thread.Run(action));
        SchedulingContext.Ambient = previousAmbient;
        SynchronizationContext.SetSynchronizationContext(previous);
    }

    private void EndStep()
    {
        if (Stepped is { } stepped) Run(stepped);
        _host.ThrowIfRanOnOtherThread();
        if (Process.Failure is { } error)
            throw error as GuaranteeViolationException ?? new GuaranteeViolationException("NoUnexpectedError", $"{Name} failed: {error}");
    }

    private sealed class Context(ProgramProcess program) : SchedulingContext
    {
        public override TimeProvider Time => program.Time;

        public override ulong NewId() => program.Random.Next();

        /// <summary>
        /// Cancels within a new context that no continuation has captured, so that every continuation is posted instead of running inline.
        /// </summary>
        public override void Cancel(CancellationTokenSource source) => program.Run(new Context(program), source.Cancel);

        public override void Post(SendOrPostCallback d, object? state)
        {
            if (program._host.Thread.CheckCurrent())
                program.Process.After(program.Random.Below(s_maxTaskDelay), () => d(state));
        }
    }
}
