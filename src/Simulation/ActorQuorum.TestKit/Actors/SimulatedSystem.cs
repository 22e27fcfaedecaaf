using ActorQuorum.TestKit.Actors;
using ActorQuorum.TestKit.Processes;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;

namespace ActorQuorum.TestKit;

/// <summary>An actor system in an <see cref="ActorSimulation"/>. It can crash and start again under the same name.</summary>
public sealed class SimulatedSystem
{
    private static readonly Config s_overrides = ConfigurationFactory.ParseString($$"""
        akka {
          loglevel = INFO
          actor.provider = "{{typeof(SystemRefProvider).FullName}}, {{typeof(SystemRefProvider).Assembly.GetName().Name}}"
          coordinated-shutdown.run-by-actor-system-terminate = off
        }
        """);

    private static readonly BootstrapSetup s_defaultSettings = SimulatedProcess.CreateSetup(s_overrides, ConfigurationFactory.Empty);

    private readonly ActorSimulation _simulation;
    private readonly Action<ActorSystem> _start;
    private readonly BootstrapSetup _settings;
    private readonly DriftingClock _clock;
    private readonly long _number;

    internal SimulatedSystem(ActorSimulation simulation, string name, long number, Action<ActorSystem> start, Config? config)
    {
        _simulation = simulation;
        Name = name;
        _number = number;
        _start = start;
        _settings = config is null ? s_defaultSettings : SimulatedProcess.CreateSetup(s_overrides, config);
        _clock = new(simulation.Core);
    }

    /// <summary>The name of the <see cref="ActorSystem"/>.</summary>
    public string Name { get; }

    /// <summary>Whether the system is running.</summary>
    public bool IsRunning => Process is { IsStopped: false };

    internal SimulatedProcess? Process { get; private set; }

    /// <summary>
    /// Returns a reference to an actor in this system. The reference can be used from any system and stays valid across restarts.
    /// </summary>
    /// <param name="path">The actor's path, such as <c>/user/counter</c>. The actor need not exist yet.</param>
    /// <returns>The reference.</returns>
    public IActorRef Find(string path) => _simulation.Find(Name, path);

    /// <summary>Terminates the system, like <c>kill -9</c>. Its actors, its timers and messages in transit to it are lost.</summary>
    public void Crash()
    {
        if (!IsRunning) return;
        _simulation.TraceFault($"{Name} crashes");
        Process!.Crash();
        _simulation.ForgetMailboxesOf(Name);
    }

    /// <summary>Starts the system again with an empty state and the same start function. A running system crashes first.</summary>
    public void Restart()
    {
        Crash();
        Start();
    }

    /// <summary>Suspends the system, like a long garbage collection. Messages and timers are deferred until it resumes.</summary>
    /// <param name="duration">The length of the pause in virtual time.</param>
    /// <exception cref="InvalidOperationException">The system is not running.</exception>
    public void Pause(TimeSpan duration)
    {
        if (!IsRunning) throw new InvalidOperationException($"{Name} cannot be paused: it is not running");
        _simulation.TraceFault(FormattableString.Invariant($"{Name} pauses for {duration.TotalMilliseconds} ms"));
        Process!.Pause(duration);
    }

    /// <inheritdoc/>
    public override string ToString() => Name;

    internal void Start()
    {
        _simulation.TraceFault($"{Name} starts");
        var process = new SimulatedProcess(_simulation.Core, _number, _clock, name: Name, settings: _settings)
        {
            Accepts = _simulation.Accepts,
            BeforeMailboxRuns = _simulation.BeforeStep,
        };
        process.Stepped = () => _simulation.AfterStep(process);
        Process = process;
        ((SystemRefProvider)((ExtendedActorSystem)process.System).Provider).Network = _simulation.Network;
        process.Run(() =>
        {
            process.System.EventStream.Subscribe(new LogListener(_simulation.Core, process.System), typeof(LogEvent));
            _start(process.System);
        });
    }

    internal IActorRef Resolve(ActorPath path) => ((ExtendedActorSystem)Process!.System).Provider.ResolveActorRef(path);
}
