using System.Collections.Immutable;
using ActorQuorum.Core;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Faults;
using ActorQuorum.TestKit.Invariants.Clients;
using ActorQuorum.TestKit.Processes;
using Akka.Actor.Setup;

namespace ActorQuorum.TestKit.Programs;

/// <summary>Starts the programs of a run on machines of their own, injects their faults, and restarts them after a crash.</summary>
internal sealed class ProgramSet(SimulatedCluster cluster, SimulationOptions options)
{
    private static readonly TimeSpan s_maxFaultInterval = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan s_maxFaultDuration = TimeSpan.FromSeconds(5);

    private static readonly ImmutableArray<FaultKind> s_faults =
        [FaultKind.Crash, FaultKind.Pause, FaultKind.Pause, FaultKind.Partition, FaultKind.Delay, FaultKind.ClockDrift];

    public SimulatedCluster Cluster => cluster;

    /// <summary>A stream of its own, so that the programs do not affect the choices of other clients.</summary>
    public SplitMix64 Random { get; } = new(options.Seed ^ 0x10C4_5000);

    public SimulationThread Thread { get; } = new();

    public bool HasOlderRelease => options.Upgrades;

    public bool HasFaults { get; private set; } = !options.Faults.IsEmpty;

    public void EndFaults() => HasFaults = false;

    /// <summary>Starts a program, and starts it again after each crash.</summary>
    /// <param name="name">The name in traces.</param>
    /// <param name="main">The program's work.</param>
    /// <param name="actors">Returns an additional setup for the program's actor system; null for a program without one.</param>
    public void Start(
        string name, Func<SimulatedProgram, SimulatedGateway, Task> main, Func<SimulatedGateway, NodeClock, Setup>? actors = null)
    {
        var clock = new NodeClock(cluster.Simulation);
        var gateway = new SimulatedGateway(this, clock);
        var process = actors is null
            ? new SimulatedProcess(cluster.Simulation, clock)
            : new SimulatedProcess(cluster.Simulation, 0, clock, extraSetup: actors(gateway, clock));
        var program = new SimulatedProgram(this, name, process);
        program.Start(() => main(program, gateway));
        ScheduleFault(program, gateway, () => Start(name, main, actors));
    }

    private void ScheduleFault(SimulatedProgram program, SimulatedGateway gateway, Action restart) =>
        cluster.Simulation.After(Random.Between(TimeSpan.Zero, s_maxFaultInterval), () =>
        {
            if (!HasFaults) return;
            var fault = s_faults[(int)Random.Below(s_faults.Length)];
            if (options.Faults.Contains(fault)) Inject(fault, program, gateway, restart);
            if (!program.Process.IsStopped) ScheduleFault(program, gateway, restart);
        });

    private void Inject(FaultKind fault, SimulatedProgram program, SimulatedGateway gateway, Action restart)
    {
        var duration = Random.Between(TimeSpan.Zero, s_maxFaultDuration);
        cluster.TraceFault($"{fault} of {program.Name} for {duration.TotalMilliseconds:F0} ms");
        switch (fault)
        {
            case FaultKind.Crash:
                program.Process.Crash();
                cluster.Simulation.After(duration, restart);
                break;
            case FaultKind.Pause: program.Process.Pause(duration); break;
            case FaultKind.Partition: gateway.CutUntil = cluster.Now + duration; break;
            case FaultKind.Delay: gateway.SlowUntil = cluster.Now + duration; break;
            default:
                program.Process.Clock.DriftPerMillion = (Random.Below(3) - 1) * LeasesLastTheirTtl.MaxDriftPerMillion;
                break;
        }
    }
}
