using System.Collections.Immutable;
using ActorQuorum.Client;
using ActorQuorum.Core;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Calls;
using ActorQuorum.TestKit.Cluster.Invariants.Clients;
using ActorQuorum.TestKit.Cluster.Programs;
using ActorQuorum.TestKit.Faults;
using ActorQuorum.TestKit.Processes;
using Akka.Actor.Setup;

namespace ActorQuorum.TestKit.Programs;

/// <summary>
/// Runs the <i>programs</i> of a <see cref="SimulationRun"/>: the simulated application processes of workloads that use the production
/// client. Each gets its own clock and network link. This class also crashes, pauses and disconnects them at random, and restarts them
/// after a crash.
/// </summary>
internal sealed class ProgramSet(SimulatedCluster cluster, SimulationOptions options)
{
    private const int HoldersPerFault = 5;

    private static readonly TimeSpan s_maxHolderFaultDelay = TimeSpan.FromSeconds(1.5);
    private static readonly TimeSpan s_maxFaultInterval = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan s_maxFaultDuration = TimeSpan.FromSeconds(5);

    private static readonly ImmutableArray<FaultKind> s_faults =
        [FaultKind.Crash, FaultKind.Pause, FaultKind.Partition, FaultKind.Delay, FaultKind.ClockDrift];

    private readonly ClientRouter _balancer = new(cluster, ClientRouterKind.Balancer);

    public SimulatedCluster Cluster => cluster;

    public LocksAreExclusive Locks { get; } = new(cluster.Simulation, cluster.Coverage);

    public ProgramHost Host { get; } = new(cluster) { Random = new(options.Seed ^ 0x10C4_5000) };

    /// <summary>Whether some nodes may run the previous software version, because the run simulates a rolling upgrade.</summary>
    public bool HasOlderRelease => options.Upgrades;

    public SplitMix64 Random => Host.Random;

    public bool HasFaults { get; private set; } = !options.Faults.IsEmpty;

    public void EndFaults() => HasFaults = false;

    /// <summary>Starts a program, and starts it again after each crash.</summary>
    /// <param name="name">The name in traces.</param>
    /// <param name="main">The program's work.</param>
    /// <param name="actors">Returns an additional setup for the program's actor system; null for a program without one.</param>
    public void Start(
        string name, Func<ProgramProcess, ProgramClient, Task> main, Func<ProgramClient, DriftingClock, Setup>? actors = null)
    {
        var clock = new DriftingClock(cluster.Simulation);
        var link = new ClientLink(cluster.Simulation, Random) { ResetsConnections = !options.SilentCuts || Random.OneIn(2) };

        // Always use the load balancer if the membership changes, because a fixed list of addresses would become outdated.
        var router = options.Changes || Random.OneIn(2) ? _balancer : new(cluster, ClientRouterKind.Direct);
        var client = new ProgramClient(router.Connect(link, () => clock.Process!, decorate: Adapt), link);
        var process = actors is null
            ? new SimulatedProcess(cluster.Simulation, clock)
            : new SimulatedProcess(cluster.Simulation, 0, clock, extraSetup: actors(client, clock));
        var program = new ProgramProcess(Host, name, process);
        program.Start(() => main(program, client));
        ScheduleFault(program, client, () => Start(name, main, actors));
    }

    /// <summary>
    /// Sometimes pauses or disconnects a program that has just acquired a lock, because random faults seldom hit a holder for long enough.
    /// The connection is slowed down before it is cut, so that the response to the last keep-alive arrives late, which tests that the
    /// client measures the TTL from when it sent the request.
    /// </summary>
    /// <returns>The time until which the holder should keep working, or zero if no fault was scheduled.</returns>
    public TimeSpan MaybeInjectHolderFault(ProgramProcess program, ProgramClient client)
    {
        var fault = Random.OneIn(2) ? FaultKind.Pause : FaultKind.Partition;
        if (!HasFaults || !Random.OneIn(HoldersPerFault) || !options.Faults.Contains(fault)) return TimeSpan.Zero;
        var delay = Random.Below(s_maxHolderFaultDelay);
        var duration = Random.Between(s_maxFaultDuration / 3, s_maxFaultDuration);
        if (fault == FaultKind.Partition) client.Link.SlowUntil = cluster.Now + delay;
        cluster.Simulation.After(delay, () => Inject(fault, duration, program, client));
        return cluster.Now + delay + duration;
    }

    /// <summary>Returns a store that calls a node directly, as in an application that embeds the node.</summary>
    public QuorumStore Embed(SimulatedNode node) => new(Adapt(new NodeGateway(new SimulatedNodeAdapter(cluster, node))));

    /// <summary>
    /// Connects a running program to the cluster <paramref name="other"/>. If <paramref name="only"/> is set, the client uses just that
    /// node, which has left its cluster or was restored from a backup.
    /// </summary>
    public QuorumClient Connect(ProgramProcess program, SimulatedCluster other, SimulatedNode? only) =>
        new ClientRouter(other, only is null ? ClientRouterKind.Direct : ClientRouterKind.Balancer, only)
            .Connect(new(cluster.Simulation, Random), () => program.Process);

    private IStoreGateway Adapt(IStoreGateway gateway) => HasOlderRelease ? new OlderReleaseGateway(gateway) : gateway;

    private void ScheduleFault(ProgramProcess program, ProgramClient client, Action restart) =>
        cluster.Simulation.After(Random.Below(s_maxFaultInterval), () =>
        {
            if (!HasFaults) return;
            var fault = Random.Pick(s_faults);
            var duration = Random.Below(s_maxFaultDuration);
            if (options.Faults.Contains(fault)) Inject(fault, duration, program, client);
            if (program.Process.IsStopped) cluster.Simulation.After(duration, restart);
            else ScheduleFault(program, client, restart);
        });

    private void Inject(FaultKind fault, TimeSpan duration, ProgramProcess program, ProgramClient client)
    {
        cluster.TraceFault($"{fault} of {program.Name} for {duration.TotalMilliseconds:F0} ms");
        switch (fault)
        {
            case FaultKind.Crash: program.Process.Crash(); break;
            case FaultKind.Pause: program.Process.Pause(duration); break;
            case FaultKind.Partition: client.Link.CutUntil = cluster.Now + duration; break;
            case FaultKind.Delay: client.Link.SlowUntil = cluster.Now + duration; break;
            default:
                // ClockDrift: the clock becomes as slow as allowed, exact, or as fast as allowed.
                program.Process.Clock.DriftPerMillion = (Random.Below(3) - 1) * LeasesLastTheirTtl.MaxDriftPerMillion;
                break;
        }
    }
}
