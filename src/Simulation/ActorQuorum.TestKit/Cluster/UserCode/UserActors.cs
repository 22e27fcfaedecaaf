using ActorQuorum.TestKit.Actors;
using ActorQuorum.TestKit.Processes;
using ActorQuorum.TestKit.Runtime;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Akka.Dispatch;
using Akka.Event;

namespace ActorQuorum.TestKit.Cluster.UserCode;

/// <summary>
/// Puts the Akka.NET actor systems of one simulated program (application process) under the simulator's control. It replaces every
/// dispatcher with the simulated one, reports actor failures that supervision would hide, and warns about features that need real time or
/// sockets.
/// </summary>
internal sealed class UserActors(UserProcess process)
{
    private const string PersistenceDispatcherPrefix = "akka.persistence.dispatchers.default";

    /// <summary>
    /// Dispatchers that Akka's modules add to the configuration on first use, and that must therefore be overridden in advance.
    /// </summary>
    private static readonly string[] s_lateDispatchers =
    [
        $"{PersistenceDispatcherPrefix}-plugin-dispatcher", $"{PersistenceDispatcherPrefix}-replay-dispatcher",
        $"{PersistenceDispatcherPrefix}-stream-dispatcher",
        "akka.actor.default-blocking-io-dispatcher", "akka.actor.default-fork-join-dispatcher", "akka.actor.task-dispatcher",
    ];

    /// <summary>
    /// The Akka.Streams stages that read the system clock, each with the name of its operator and a suggested replacement.
    /// </summary>
    private static readonly Dictionary<string, (string Operator, string Instead)> s_realTimeStages = new()
    {
        ["Throttle"] = ("Throttle", "Zip with Source.Tick"),
        ["Delay"] = ("Delay", "SelectAsync with Task.Delay(delay, time)"),
        ["IdleInject"] = ("KeepAlive", "Merge with Source.Tick"),
        ["Idle"] = ("IdleTimeout", "CompletionTimeout, or an actor's timer"),
        ["IdleTimeoutBidi"] = ("BidirectionalIdleTimeout", "an actor's timer"),
        ["BackpressureTimeout"] = ("BackpressureTimeout", "an actor's timer"),
    };

    private readonly HashSet<IRunnable> _streams = [];
    private readonly List<ActorSystem> _systems = [];
    private UserSite? _lastStreamStart;

    /// <summary>Returns the reason why the simulator cannot run this actor ref provider, or null if it can.</summary>
    public static string? FindUnsupportedReason(string? provider)
    {
        var module = provider?.Contains("cluster", StringComparison.OrdinalIgnoreCase) == true ? "Akka.Cluster"
            : provider?.Contains("remote", StringComparison.OrdinalIgnoreCase) == true ? "Akka.Remote"
            : null;
        return module is null ? null : $"{module} needs real sockets, so the simulator cannot run it. Start the actors locally.";
    }

    /// <summary>Returns the settings that must override those of the user.</summary>
    public static Config CreateOverrides(Config config)
    {
        var simulated = $"type = Dispatcher, executor = \"{SimulatedProcess.ExecutorName}\", throughput-deadline-time = 0ms";
        var dispatchers = s_lateDispatchers.Union(config.IsEmpty ? [] : FindDispatchers("", config.Root))
            .Select(path => $"{path} {{ {simulated} }}");
        return ConfigurationFactory.ParseString($$"""
            akka { loglevel = INFO, coordinated-shutdown { run-by-actor-system-terminate = off, exit-clr = off } }
            {{string.Join('\n', dispatchers)}}
            """).WithFallback(SimulatedProcess.SimulatedConfig);
    }

    public ActorSystem Create(Config? config, Setup[] setups)
    {
        config ??= Config.Empty;
        if (FindUnsupportedReason(config.GetString("akka.actor.provider", null)) is { } reason)
            process.Host.ReportSuspicious($"{process.Name}: {reason}");
        var settings = SimulatedProcess.CreateSetup(CreateOverrides(config), config);
        return Adopt(() => ActorSystem.Create(process.Name, ActorSystemSetup.Create([.. setups, settings])));
    }

    /// <summary>Creates an actor system inside the simulated process, and subscribes to its log and its unhandled messages.</summary>
    /// <param name="create">Creates a system whose settings include <see cref="CreateOverrides"/>.</param>
    public ActorSystem Adopt(Func<ActorSystem> create)
    {
        var simulation = process.Host.Cluster.Simulation;
        simulation.Order = AkkaInternals.CompareByPath;

        // Actors keep working after the program's main function has returned.
        process.IsService = true;
        ActorSystem system = null!;
        process.Process.Run(() => system = create());
        _systems.Add(system);
        system.EventStream.Subscribe(new LogListener(simulation, system, OnLogged), typeof(LogEvent));
        system.EventStream.Subscribe(new UnhandledFailures(process, system), typeof(UnhandledMessage));
        return system;
    }

    /// <summary>Returns a task that completes when the next of the running actor systems has terminated.</summary>
    public Task WhenNextTerminatedAsync()
    {
        _systems.RemoveAll(system => system.WhenTerminated.IsCompleted);
        return _systems.Count == 0 ? Task.CompletedTask : Task.WhenAny(_systems.Select(system => system.WhenTerminated));
    }

    /// <summary>
    /// Checks a mailbox that is being scheduled for stream stages that read the real clock. A stream's actor is started by the
    /// materializer's supervisor, so the user's source line is captured earlier, when that supervisor is scheduled.
    /// </summary>
    public void Inspect(IRunnable mailbox)
    {
        if (AkkaInternals.SupervisesStreams(mailbox) && UserSite.Here() is { HasUserCode: true } here) _lastStreamStart = here;
        if (AkkaInternals.FindStages(mailbox) is not { } stages || !_streams.Add(mailbox)) return;
        foreach (var (name, instead) in stages.Where(s_realTimeStages.ContainsKey).Select(stage => s_realTimeStages[stage]))
        {
            var site = process.Threads.BlockedAt ?? _lastStreamStart ?? UserSite.Here();
            process.Host.ReportSuspicious($"{process.Name} runs a stream with {name} {site}, which reads the real clock. Use {instead}.");
        }
    }

    /// <summary>
    /// Reports the failures of child actors that are queued in a mailbox. Every failure reaches the parent as a system message, even if the
    /// supervisor strategy logs nothing.
    /// </summary>
    public void ReportFailedChildren(IRunnable mailbox)
    {
        // Only a fault search (a randomized test) sets IsStrict. Other tests may let a supervisor handle a failure silently.
        if (!process.Host.IsStrict) return;
        foreach (var error in AkkaInternals.FindFailuresOfChildren(mailbox))
            process.OnSwallowedException(error, isUserError: error is ActorInitializationException);
    }

    /// <summary>Searches a HOCON tree for the paths of all dispatcher sections.</summary>
    private static IEnumerable<string> FindDispatchers(string path, HoconValue value)
    {
        if (value.GetObject() is not { Items: var items }) return [];
        var type = items.GetValueOrDefault("type")?.GetString();
        var executor = items.GetValueOrDefault("executor")?.GetString();
        var isDispatcher =
            type is "Dispatcher" or "PinnedDispatcher" or "ForkJoinDispatcher" or "TaskDispatcher" or "SynchronizedDispatcher"
            || executor is "default-executor" or "thread-pool-executor" or "fork-join-executor" or "task-executor" or "channel-executor";
        if (isDispatcher && path.Length > 0) return [path[1..]];
        return items.Where(item => item.Key.All(character => char.IsLetterOrDigit(character) || character is '-' or '_'))
            .SelectMany(item => FindDispatchers($"{path}.{item.Key}", item.Value));
    }

    private void OnLogged(LogEvent line)
    {
        process.Host.Log(process.Name, line);
        if (line.Cause is { } error && (line is Error || line.LogSource.StartsWith("ActorQuorum.", StringComparison.Ordinal)))
            process.OnSwallowedException(error, isUserError: error is ActorInitializationException);
    }

    /// <summary>Reports the exception of a failed task that was piped to an actor which does not handle <c>Status.Failure</c>.</summary>
    private sealed class UnhandledFailures(UserProcess process, ActorSystem system) : MinimalActorRef
    {
        public override ActorPath Path { get; } = new RootActorPath(new Address("akka", system.Name)) / "unhandled";

        public override IActorRefProvider Provider => ((ExtendedActorSystem)system).Provider;

        protected override void TellInternal(object message, IActorRef sender)
        {
            if (message is UnhandledMessage { Message: Status.Failure { Cause: { } error } })
                process.OnSwallowedException(error, isUserError: false);
        }
    }
}
