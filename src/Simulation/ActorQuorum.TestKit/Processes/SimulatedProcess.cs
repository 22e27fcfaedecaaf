using System.Runtime.Loader;
using ActorQuorum.Actors.Shared;
using ActorQuorum.Core;
using ActorQuorum.Platform.Threads;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Dispatch;

namespace ActorQuorum.TestKit.Processes;

/// <summary>
/// An operating system process in the deterministic simulator, which hosts a node or an application. It usually contains an ordinary
/// Akka.NET actor system whose dispatchers, scheduler and clock the <see cref="Simulation"/> provides. The process runs in <i>steps</i>
/// (one mailbox run or one scheduled action each), and can crash or pause between any two.
/// </summary>
internal sealed class SimulatedProcess
{
    public static readonly Config SimulatedConfig = ConfigurationFactory.ParseString($$"""
        akka {
          loggers = [], loglevel = OFF, stdout-loglevel = OFF, log-dead-letters = off
          actor.provider = local
          coordinated-shutdown.run-by-clr-shutdown-hook = off
          scheduler.implementation = "{{typeof(SimulatedScheduler).FullName}}, {{typeof(SimulatedScheduler).Assembly.GetName().Name}}"
          actor {
            default-dispatcher { executor = "{{ExecutorName}}", throughput = 10 }
            internal-dispatcher { type = Dispatcher, executor = "{{ExecutorName}}", throughput = 10 }
          }
        }
        """);

    private static readonly Config Default = ConfigurationFactory.Default();
    private static readonly BootstrapSetup Settings = CreateSetup(ConfigurationFactory.Empty, ConfigurationFactory.Empty);

    private readonly Simulation _simulation;
    private readonly long _nodeNumber;
    private readonly Func<TimeSpan>? _maxTurnDelay;
    private TimeSpan _pausedUntil;
    private TimeSpan _blockedUntil;
    private (ActorPath? Actor, TimeSpan Until) _stall;

    /// <summary>Starts a process without an actor system.</summary>
    public SimulatedProcess(Simulation simulation, DriftingClock clock)
    {
        _simulation = simulation;
        Clock = clock;
        System = null!;
        clock.Process = this;
    }

    /// <summary>Starts a process with an empty actor system.</summary>
    public SimulatedProcess(
        Simulation simulation, long node, DriftingClock clock, Func<TimeSpan>? maxTurnDelay = null,
        string name = "actorquorum", BootstrapSetup? settings = null, Setup? extraSetup = null)
        : this(simulation, clock)
    {
        _nodeNumber = node;
        _maxTurnDelay = maxTurnDelay;

        // Make Akka resolve type names in this assembly's load context, because a test may have loaded a second copy of the
        // assembly.
        using var reflectionScope = AssemblyLoadContext.GetLoadContext(typeof(SimulatedProcess).Assembly)!.EnterContextualReflection();
        using var scope = new Scope(this);
        System = extraSetup is null
            ? ActorSystem.Create(name, settings ?? Settings)
            : ActorSystem.Create(name, ActorSystemSetup.Create(settings ?? Settings, extraSetup));
        AkkaInternals.Check(System);
    }

    /// <summary>
    /// The process that is running or starting on this thread, or null. Akka creates executors and schedulers through reflection, so they
    /// read their process from here instead of a constructor argument.
    /// </summary>
    [field: ThreadStatic]
    internal static SimulatedProcess? Running { get; set; }

    /// <summary>The process for which Akka creates an executor or a scheduler.</summary>
    internal static SimulatedProcess Current =>
        Running ?? throw new InvalidOperationException("no simulated process runs on this thread");

    public ActorSystem System { get; }

    public DriftingClock Clock { get; }

    /// <summary>Stops the node's actors when one of them fails.</summary>
    public ActorLifetime Lifetime { get; } = new();

    /// <summary>Called after each step of this process. The invariants are checked here.</summary>
    public Action? Stepped { get; set; }

    public Action<IRunnable>? BeforeMailboxRuns { get; init; }

    /// <summary>Returns false to discard work. The argument is the mailbox to run, or null for a timer.</summary>
    public Func<IRunnable?, bool>? Accepts { get; init; }

    /// <summary>Runs each step of this process, or null to run the steps directly.</summary>
    public Action<Action>? RunStep { get; set; }

    /// <summary>The parent process that contains this one, or null. When the parent pauses or terminates, so does this process.</summary>
    public SimulatedProcess? Host { get; init; }

    public bool IsStopped => Lifetime.HasEnded || Host is { IsStopped: true };

    /// <summary>The end of the last pause.</summary>
    public TimeSpan PausedUntil => Host is { } host && host._pausedUntil > _pausedUntil ? host._pausedUntil : _pausedUntil;

    public bool IsPaused => _simulation.Now < PausedUntil;

    /// <summary>Why the process stopped itself, or null.</summary>
    public Exception? Failure => Lifetime.Failure;

    public SplitMix64 Random => _simulation.Random;

    public static string ExecutorName =>
        $"{typeof(SimulatedExecutorConfigurator).FullName}, {typeof(SimulatedExecutorConfigurator).Assembly.GetName().Name}";

    /// <summary>
    /// Creates the runtime that a node's actors share. An actor handles its messages in batches (<i>turns</i>). The size of each batch is
    /// random, up to <paramref name="turnLimit"/>, so that runs cover different batch boundaries.
    /// </summary>
    public ActorHost CreateActorHost(int turnLimit, Func<string, DiskLatency> latency) =>
        new(System, Clock, Lifetime, name => new SimulatedDiskThread(this, () => latency(name)))
        {
            LimitTurn = waiting =>
            {
                Trace(TraceKind.Turn, waiting);
                return 1 + (int)Random.Below(Math.Min(turnLimit, 2 * waiting));
            },
        };

    /// <summary>Returns the settings of a simulated system. Creating them is slow, so they should be reused.</summary>
    public static BootstrapSetup CreateSetup(Config overrides, Config fallback) =>
        BootstrapSetup.Create().WithConfig(overrides.WithFallback(SimulatedConfig).WithFallback(fallback).WithFallback(Default));

    /// <summary>Terminates the process between two steps, like kill -9.</summary>
    public void Crash() => Lifetime.End();

    /// <summary>Suspends the process. Messages and timers are deferred until it resumes. A longer pause stays in force.</summary>
    public void Pause(TimeSpan duration) => _pausedUntil = new(Math.Max(_pausedUntil.Ticks, (_simulation.Now + duration).Ticks));

    /// <summary>
    /// Simulates thread pool starvation by deferring the tasks and timers of this process. Unlike a pause, it does not affect child
    /// processes, which represent dedicated threads.
    /// </summary>
    public void BlockPool(TimeSpan duration) => _blockedUntil = _simulation.Now + duration;

    /// <summary>Lets new work run again. Work that was already deferred still waits, like a timer that fires late.</summary>
    public void EndPause() => _pausedUntil = _simulation.Now;

    /// <summary>Suspends one actor. The other actors keep running.</summary>
    public void Stall(ActorPath actor, TimeSpan duration) => _stall = (actor, _simulation.Now + duration);

    /// <summary>Runs an action in this process. Exceptions are passed to the caller.</summary>
    public void Run(Action action)
    {
        using var scope = new Scope(this);
        action();
    }

    public void Trace(TraceKind kind, long detail = 0) => _simulation.Trace.Add(kind, _nodeNumber, detail);

    public void After(TimeSpan delay, Action action)
    {
        if (Accepts?.Invoke(null) != false) _simulation.After(delay, () => RunWhenAwake(action));
    }

    /// <summary>Schedules a mailbox with messages. The seed determines when it runs.</summary>
    internal void Execute(IRunnable mailbox)
    {
        if (Accepts?.Invoke(mailbox) == false) return;
        var maxDelay = _maxTurnDelay?.Invoke() ?? TimeSpan.Zero;
        if (maxDelay == TimeSpan.Zero) _simulation.Schedule(this, mailbox);
        else _simulation.After(Random.Below(maxDelay), () => RunMailbox(mailbox));
    }

    /// <summary>Runs a mailbox, unless the process has ended or is paused.</summary>
    internal void RunMailbox(IRunnable mailbox)
    {
        if (IsStopped) return;

        // Defer the mailbox until its actor's stall ends, if it is the stalled actor, or else until the pause ends. A starved thread pool
        // can defer it further.
        var until = _simulation.Now < _stall.Until && AkkaInternals.FindPath(mailbox) == _stall.Actor ? _stall.Until : PausedUntil;
        if (_blockedUntil > until) until = _blockedUntil;
        if (_simulation.Now < until)
        {
            _simulation.After(until - _simulation.Now, () => RunMailbox(mailbox));
            return;
        }

        using (new Scope(this))
        {
            BeforeMailboxRuns?.Invoke(mailbox);
            if (RunStep is null) mailbox.Run();
            else RunStep(mailbox.Run);
        }

        EndStep();
    }

    private void RunWhenAwake(Action action)
    {
        if (IsStopped) return;
        var until = _blockedUntil > PausedUntil ? _blockedUntil : PausedUntil;
        if (_simulation.Now < until)
        {
            _simulation.After(until - _simulation.Now, () => RunWhenAwake(action));
            return;
        }

        using (new Scope(this))
        {
            if (RunStep is null) Lifetime.Guard(action);
            else RunStep(action);
        }

        EndStep();
    }

    /// <summary>
    /// Ends a step. An exception in an actor normally stops only its node, but a violated invariant is rethrown so that it stops the whole
    /// simulation.
    /// </summary>
    private void EndStep()
    {
        if (Failure is GuaranteeViolationException violation) throw violation;
        Stepped?.Invoke();
    }

    /// <summary>Sets the running process of the current thread until it is disposed.</summary>
    private readonly struct Scope : IDisposable
    {
        private readonly SimulatedProcess? _previous = Running;

        public Scope(SimulatedProcess process) => Running = process;

        public void Dispose() => Running = _previous;
    }
}
