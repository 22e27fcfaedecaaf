using System.Runtime.Loader;
using ActorQuorum.Actors.Startup;
using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;

namespace ActorQuorum.TestKit.Processes;

/// <summary>
/// A process on a simulated machine. It is an ordinary actor system, but the <see cref="Simulation"/> provides its threads, timers and
/// clock. A crash stops it between two steps.
/// </summary>
internal sealed class SimulatedProcess
{
    private static readonly Config Simulated = ConfigurationFactory.ParseString($$"""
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
    private static readonly BootstrapSetup Settings = SetupOf(ConfigurationFactory.Empty, ConfigurationFactory.Empty);

    /// <summary>
    /// The process that is running on this thread, or whose system is being created. Akka creates executors and schedulers by name, so they
    /// find their process here.
    /// </summary>
    [ThreadStatic]
    private static SimulatedProcess? s_current;

    private readonly Simulation _simulation;
    private readonly long _node;
    private readonly Func<TimeSpan>? _maxTurnDelay;
    private TimeSpan _pausedUntil;

    /// <summary>Starts a process with an empty actor system.</summary>
    public SimulatedProcess(
        Simulation simulation, long node, NodeClock clock, Func<TimeSpan>? maxTurnDelay = null,
        string name = "actorquorum", BootstrapSetup? settings = null)
    {
        (_simulation, _node, _maxTurnDelay, Clock) = (simulation, node, maxTurnDelay, clock);
        clock.Process = this;

        // Akka finds types by name. A test may have loaded this assembly a second time in its own load context.
        using var names = AssemblyLoadContext.GetLoadContext(typeof(SimulatedProcess).Assembly)!.EnterContextualReflection();
        var before = s_current;
        s_current = this;
        System = ActorSystem.Create(name, settings ?? Settings);
        s_current = before;
    }

    /// <summary>The process that is running on this thread, or null.</summary>
    internal static SimulatedProcess? Running => s_current;

    /// <summary>The process for which Akka creates an executor or a scheduler.</summary>
    internal static SimulatedProcess Current =>
        s_current ?? throw new InvalidOperationException("no simulated process runs on this thread");

    public ActorSystem System { get; }

    public NodeClock Clock { get; }

    /// <summary>Stops the node's actors when one of them fails.</summary>
    public NodeLifetime Lifetime { get; } = new();

    /// <summary>Called after each step of this process. The invariants are checked here.</summary>
    public Action? Stepped { get; set; }

    /// <summary>Called before a mailbox runs.</summary>
    public Action<IRunnable>? Serving { get; init; }

    /// <summary>Returns false to discard work. The argument is the mailbox to run, or null for a timer.</summary>
    public Func<IRunnable?, bool>? Accepts { get; init; }

    public bool IsStopped => Lifetime.IsOver;

    /// <summary>Why the process stopped itself, or null.</summary>
    public Exception? Failure => Lifetime.Failure;

    private static string ExecutorName =>
        $"{typeof(SimulatedExecutorConfigurator).FullName}, {typeof(SimulatedExecutorConfigurator).Assembly.GetName().Name}";

    public ActorEnvironment EnvironmentOf(int turnLimit, Func<DiskLatency> latency) =>
        new(System, Clock, Lifetime, _ => new SimulatedDiskThread(this, latency))
        {
            LimitTurn = waiting =>
            {
                Trace(TraceKind.Turn, waiting);
                return 1 + (int)Draw(Math.Min(turnLimit, 2 * waiting));
            },
        };

    /// <summary>Returns the settings of a simulated system. Creating them is slow, so they should be reused.</summary>
    public static BootstrapSetup SetupOf(Config above, Config below) =>
        BootstrapSetup.Create().WithConfig(above.WithFallback(Simulated).WithFallback(below).WithFallback(Default));

    /// <summary>Terminates the process between two steps, like kill -9.</summary>
    public void Crash() => Lifetime.End();

    /// <summary>Suspends the process. Messages and timers are deferred until it resumes.</summary>
    public void Pause(TimeSpan duration) => _pausedUntil = _simulation.Now + duration;

    public long Draw(long bound) => _simulation.Random.Below(bound);

    /// <summary>Runs an action in this process. Exceptions are passed to the caller.</summary>
    public void Run(Action action)
    {
        var before = s_current;
        s_current = this;
        try
        {
            action();
        }
        finally
        {
            s_current = before;
        }
    }

    public void Trace(TraceKind kind, long detail = 0) => _simulation.Trace.Add(_simulation.Now, kind, _node, detail);

    public void After(TimeSpan delay, Action happening)
    {
        if (Accepts?.Invoke(null) != false) _simulation.After(delay, () => RunWhenAwake(happening));
    }

    /// <summary>Schedules a mailbox with messages. The seed determines when it runs.</summary>
    internal void Execute(IRunnable mailbox)
    {
        if (Accepts?.Invoke(mailbox) == false) return;
        var most = _maxTurnDelay?.Invoke() ?? TimeSpan.Zero;
        if (most == TimeSpan.Zero) _simulation.Ready(this, mailbox);
        else _simulation.After(_simulation.Random.Between(TimeSpan.Zero, most), () => Serve(mailbox));
    }

    /// <summary>Runs a mailbox, unless the process has ended or is paused.</summary>
    internal void Serve(IRunnable mailbox)
    {
        if (IsStopped) return;
        if (_simulation.Now < _pausedUntil)
        {
            _simulation.After(_pausedUntil - _simulation.Now, () => Serve(mailbox));
            return;
        }

        var before = s_current;
        s_current = this;
        Serving?.Invoke(mailbox);
        mailbox.Run();
        s_current = before;
        EndStep();
    }

    private void RunWhenAwake(Action action)
    {
        if (IsStopped) return;
        if (_simulation.Now < _pausedUntil)
        {
            _simulation.After(_pausedUntil - _simulation.Now, () => RunWhenAwake(action));
            return;
        }

        var before = s_current;
        s_current = this;
        Lifetime.Guard(action);
        s_current = before;
        EndStep();
    }

    /// <summary>Ends a step. Any exception in an actor stops its node, but a broken invariant must stop the whole run.</summary>
    private void EndStep()
    {
        if (Failure is GuaranteeViolationException broken) throw broken;
        Stepped?.Invoke();
    }
}
