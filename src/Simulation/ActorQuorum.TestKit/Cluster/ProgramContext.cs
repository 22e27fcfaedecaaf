using ActorQuorum.Client;
using ActorQuorum.Locks;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster.UserCode;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;

namespace ActorQuorum.TestKit.Cluster;

/// <summary>
/// Gives the code of a <see cref="SimulatedProgram"/> (a simulated application process) its client, clock and actor systems. Only that
/// program's code may use them, and a restart creates a new context.
/// </summary>
public sealed class ProgramContext
{
    internal ProgramContext(UserProcess process)
    {
        Process = process;
        Client = process.Library.CreateClient();
    }

    /// <summary>The program's name.</summary>
    public string Name => Process.Name;

    /// <summary>The production client, with the addresses of all nodes and the default options. Only its network is simulated.</summary>
    public QuorumClient Client { get; }

    /// <summary>The store of the <see cref="Client"/>.</summary>
    public QuorumStore Store => Client.Store;

    /// <summary>The cluster's leases.</summary>
    public QuorumLeases Leases => Store.Leases;

    /// <summary>
    /// Distributed locks with the default options. To use other options, create a <see cref="QuorumLocks"/> on <see cref="Store"/>.
    /// </summary>
    public QuorumLocks Locks => field ??= new(Store, new() { Holder = Name, Time = Time });

    /// <summary>
    /// The process's virtual clock. Pass it to <c>Task.Delay</c>, <c>CancellationTokenSource</c> and <c>PeriodicTimer</c>, so that they
    /// wait in virtual time.
    /// </summary>
    public TimeProvider Time => field ??= new UserClock(Process);

    /// <inheritdoc cref="SimulatedCluster.Random"/>
    public Random Random => Process.Host.Cluster.Random;

    /// <summary>
    /// The services of the program's generic host, which is started with <c>StartHost</c> from the package ActorQuorum.TestKit.Hosting.
    /// </summary>
    /// <exception cref="InvalidOperationException">The program has not built a host yet.</exception>
    public IServiceProvider Services
    {
        get => field ?? throw new InvalidOperationException($"{Name} has no host yet: use StartHost, and run until IsCompleted is true");
        internal set;
    }

    internal UserProcess Process { get; }

    /// <summary>Creates a local actor system that runs in virtual time, and pauses and crashes with this process.</summary>
    /// <param name="config">Akka's settings. The simulator overrides those for threads, time, logging and remoting.</param>
    /// <returns>The actor system.</returns>
    public ActorSystem CreateActorSystem(Config? config = null) => Process.Actors.Create(config, []);

    /// <inheritdoc cref="CreateActorSystem(Config)"
    /// path="/*[not(self::param)]"/>
    /// <param name="config">Akka's settings. The simulator overrides those for threads, time, logging and remoting.</param>
    /// <param name="setups">Further setups. With <c>new QuorumSetup(program.Store)</c>, actors can persist in the cluster.</param>
    public ActorSystem CreateActorSystem(Config? config, params Setup[] setups) => Process.Actors.Create(config, setups);

    /// <summary>Writes a line to the cluster's log and to the recent events that are printed when a seed fails.</summary>
    /// <param name="text">The line.</param>
    public void Log(string text)
    {
        var host = Process.Host;
        if (!host.Thread.CheckCurrent()) return;
        host.Cluster.Simulation.Trace.AddUnhashed($"{Name}: {text}");
        host.Log(Name, new Info(Name, typeof(SimulatedProgram), text));
    }
}
