using ActorQuorum.Scheduling;
using ActorQuorum.TestKit.Actors;
using ActorQuorum.TestKit.Cluster.Scripts;
using ActorQuorum.TestKit.Processes;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;

namespace ActorQuorum.TestKit.Cluster.Programs;

/// <summary>Runs a user's tasks, timers and actors on the simulation's thread, from one start of a program to its crash.</summary>
/// <remarks>
/// Actors and our libraries run without a synchronization context, because <c>ReceiveAsync</c> must continue in its actor. The user's main
/// code and timers have one. Work for the thread pool runs at the end of the step that has queued it.
/// </remarks>
internal sealed class UserProcess
{
    private const int MaxTasksInStep = 1_000_000;

    private static readonly TimeSpan s_maxTaskDelay = TimeSpan.FromMicroseconds(200);
    private static readonly Config s_overrides = "akka { loglevel = INFO, coordinated-shutdown.run-by-actor-system-terminate = off }";
    private static readonly BootstrapSetup s_defaultSettings = SimulatedProcess.CreateSetup(s_overrides, Config.Empty);

    private readonly PoolCapture? _pool = PoolCapture.TryCreate();
    private readonly Queue<Action> _captured = [];
    private readonly LibraryContext _library;
    private readonly MainContext _main;

    /// <summary>Stands for the threads outside the pool, which keep the deadlines of leases.</summary>
    private readonly SimulatedProcess _urgent;

    public UserProcess(ProgramHost host, string name)
    {
        Host = host;
        Name = name;
        _library = new(this);
        _main = new(this);
        Process = new(Simulation, new(Simulation)) { Accepts = _ => host.Thread.CheckCurrent(), RunStep = RunStep, Stepped = EndStep };
        _urgent = new(Simulation, new(Simulation)) { Host = Process, Accepts = Process.Accepts, RunStep = RunStep, Stepped = EndStep };
    }

    public ProgramHost Host { get; }

    public string Name { get; }

    public SimulatedProcess Process { get; }

    public bool IsCurrent => SchedulingContext.Ambient == _library;

    private Simulation Simulation => Host.Cluster.Simulation;

    /// <summary>Runs the user's code in the next step.</summary>
    public void Start(Action work)
    {
        Simulation.ThreadId = Environment.CurrentManagedThreadId;
        Process.After(TimeSpan.Zero, () => Run(_main, work));
    }

    public ActorSystem CreateActorSystem(Config? config)
    {
        Simulation.Order = AkkaInternals.CompareByPath;
        var settings = config is null ? s_defaultSettings : SimulatedProcess.CreateSetup(s_overrides, config);
        var actors = new SimulatedProcess(Simulation, 0, Process.Clock, name: Name, settings: settings)
        {
            Host = Process, Accepts = Process.Accepts, RunStep = RunStep, Stepped = EndStep,
        };
        actors.System.EventStream.Subscribe(new LogListener(Simulation, actors.System, Host.Log.Publish), typeof(LogEvent));
        return actors.System;
    }

    /// <summary>Runs the user's code within the current step.</summary>
    public void RunAsMain(Action work) => Run(_main, work);

    private void RunStep(Action step)
    {
        _captured.Enqueue(step);
        for (var count = 0; !Process.IsStopped && _captured.TryDequeue(out var work); count++)
        {
            if (count == MaxTasksInStep) Process.Lifetime.Fail(new InvalidOperationException("its tasks never let the time advance"));
            else if (_pool is null) Run(context: null, work);
            else _pool.Run(() => Run(context: null, work), _captured);
        }
    }

    private void Run(SynchronizationContext? context, Action action)
    {
        var previous = SynchronizationContext.Current;
        var previousAmbient = SchedulingContext.Ambient;
        SynchronizationContext.SetSynchronizationContext(context);
        SchedulingContext.Ambient = _library;
        Process.Lifetime.Guard(() => Host.Thread.Run(action));
        SchedulingContext.Ambient = previousAmbient;
        SynchronizationContext.SetSynchronizationContext(previous);
    }

    private void RunLater(Action action)
    {
        if (Host.Thread.CheckCurrent()) Process.After(Host.Random.Between(TimeSpan.Zero, s_maxTaskDelay), action);
    }

    private void EndStep()
    {
        Host.ThrowIfLeft();
        if (Process.Failure is { } error) throw SeededTest.CreateFailure(Host.Cluster, $"{Name} failed: {error.Message}", error);
    }

    private sealed class MainContext(UserProcess process) : SynchronizationContext
    {
        public override void Post(SendOrPostCallback d, object? state) => process.RunLater(() => process.Run(this, () => d(state)));
    }

    private sealed class LibraryContext(UserProcess process) : SchedulingContext
    {
        public override TimeProvider Time => process.Process.Clock;

        public override TimeProvider UrgentTime => process._urgent.Clock;

        public override string ProcessName => process.Name;

        public override ulong NewId() => process.Host.Random.Next();

        public override void Cancel(CancellationTokenSource source) => process.Run(context: null, source.Cancel);

        public override void Post(SendOrPostCallback d, object? state) => process.RunLater(() => d(state));
    }
}
