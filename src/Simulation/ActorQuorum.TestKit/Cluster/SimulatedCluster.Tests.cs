using ActorQuorum.Configuration;
using ActorQuorum.TestKit.Cluster.Scripts;
using ActorQuorum.TestKit.Events;
using Akka.Actor;

namespace ActorQuorum.TestKit.Cluster;

// Helpers for writing tests: starting a cluster from HOCON settings, running a test with many seeds, and observing events and logs from
// Akka.TestKit.
public sealed partial class SimulatedCluster
{
    /// <summary>Starts all members that a HOCON file names, with its settings. No port or data directory is opened.</summary>
    /// <param name="path">The file, as <c>aq run</c> reads it.</param>
    /// <param name="seed">Determines all random choices.</param>
    /// <param name="configure">Changes the settings of each node.</param>
    /// <param name="build">Adds processors to each node.</param>
    /// <returns>The cluster, at the virtual time zero.</returns>
    /// <exception cref="ConfigurationException">The file is missing or invalid.</exception>
    public static SimulatedCluster Load(
        string path, ulong seed, Func<NodeOptions, NodeOptions>? configure = null, Action<QuorumBuilder>? build = null)
    {
        ArgumentNullException.ThrowIfNull(path);
        return ConfiguredCluster.Start(new() { Files = [path], Name = path }, seed, configure, build);
    }

    /// <summary>Like <see cref="Load"/>, but takes the text of the file.</summary>
    /// <param name="hocon">The settings, with the cluster's id and members.</param>
    /// <param name="seed">Determines all random choices.</param>
    /// <param name="configure">Changes the settings of each node.</param>
    /// <param name="build">Adds processors to each node.</param>
    /// <returns>The cluster, at the virtual time zero.</returns>
    /// <exception cref="ConfigurationException">The text is invalid.</exception>
    public static SimulatedCluster Parse(
        string hocon, ulong seed, Func<NodeOptions, NodeOptions>? configure = null, Action<QuorumBuilder>? build = null)
    {
        ArgumentNullException.ThrowIfNull(hocon);
        return ConfiguredCluster.Start(new() { Text = hocon, Name = nameof(hocon) }, seed, configure, build);
    }

    /// <summary>Runs a test with the seeds from 1 to <paramref name="seeds"/>, each in a new cluster, until one fails.</summary>
    /// <param name="seeds">The number of seeds.</param>
    /// <param name="start">Starts a cluster with the given seed.</param>
    /// <param name="test">The test. It must not be async.</param>
    /// <exception cref="SimulationFailedException">
    /// The test failed. The message contains the last events and says how to replay the seed.
    /// </exception>
    public static void TrySeeds(int seeds, Func<ulong, SimulatedCluster> start, Action<SimulatedCluster> test)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(seeds);
        for (var seed = 1; seed <= seeds; seed++) Replay((ulong)seed, start, test);
    }

    /// <summary>Runs a test with one seed.</summary>
    /// <param name="seed">The seed, for example from an exception.</param>
    /// <param name="start">Starts a cluster with the given seed.</param>
    /// <param name="test">The test. It must not be async.</param>
    /// <exception cref="SimulationFailedException">The test failed. The message has the last events.</exception>
    public static void Replay(ulong seed, Func<ulong, SimulatedCluster> start, Action<SimulatedCluster> test) =>
        SeededTest.Run(seed, start, test);

    /// <summary>Sends events to an actor, such as a <c>TestProbe</c>, while the cluster runs. This does not change the run.</summary>
    /// <typeparam name="TEvent">
    /// <see cref="RoleChange"/>, <see cref="MessageLost"/>, or a type of <see cref="MemberMessage"/>, which is reported when it is
    /// delivered.
    /// </typeparam>
    /// <param name="subscriber">The actor. It gets each event once, in order.</param>
    /// <param name="filter">Selects the events; null for all of the type.</param>
    public void Subscribe<TEvent>(IActorRef subscriber, Func<TEvent, bool>? filter = null)
        where TEvent : IClusterEvent
    {
        ArgumentNullException.ThrowIfNull(subscriber);
        Network.Subscriptions.Add(subscriber, clusterEvent => Matches(clusterEvent, filter));
    }

    /// <summary>Ends all subscriptions of an actor.</summary>
    /// <param name="subscriber">The actor.</param>
    public void Unsubscribe(IActorRef subscriber)
    {
        ArgumentNullException.ThrowIfNull(subscriber);
        Network.Subscriptions.Remove(subscriber);
    }

    /// <summary>Publishes the log of all nodes and programs in an actor system, where its loggers and <c>EventFilter</c> see it.</summary>
    /// <param name="system">The test's actor system, or null to stop. A node's name is the source of its lines.</param>
    public void LogTo(ActorSystem? system) => Log.System = system;

    private static bool Matches<TEvent>(IClusterEvent clusterEvent, Func<TEvent, bool>? filter) =>
        clusterEvent is TEvent typed && filter?.Invoke(typed) != false;
}
