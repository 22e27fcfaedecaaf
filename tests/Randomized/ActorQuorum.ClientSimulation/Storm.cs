using ActorQuorum.Client;
using ActorQuorum.ClientSimulation.Workloads;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Calls;
using ActorQuorum.TestKit.Faults;

namespace ActorQuorum.ClientSimulation;

/// <summary>Faults of nodes, links and settings that overlap. Calls may fail meanwhile, but each answer must be true.</summary>
internal sealed class Storm(SimulatedCluster cluster, ClientRouter entrance, Excuses excuses)
{
    private const int MaxFaultMilliseconds = 12_000;

    private static readonly TimeSpan s_length = TimeSpan.FromSeconds(25);

    /// <summary>A lease that was not renewed during the storm can end this much later.</summary>
    private static readonly TimeSpan s_aftermath = TimeSpan.FromSeconds(10);

    /// <summary>The faults of most seeds. Every fourth seed chooses from all faults, which makes it slower.</summary>
    private static readonly FaultKind[] s_faults =
    [
        FaultKind.Crash, FaultKind.PowerLoss, FaultKind.Partition, FaultKind.OneWayCut, FaultKind.Pause, FaultKind.SlowDisk,
        FaultKind.HandOver, FaultKind.CleanStop, FaultKind.Delay, FaultKind.Loss, FaultKind.HungDisk, FaultKind.StalledActor,
    ];

    /// <summary>The settings of the clients.</summary>
    public QuorumClientOptions Options { get; private set; } = entrance.Options with { PrefersLeader = cluster.Random.Next(2) == 0 };

    public void Run(List<SimulatedProgram> programs)
    {
        var end = cluster.Now + s_length;
        excuses.Add(client: null, s_length + s_aftermath);
        var nemesis = new Nemesis(cluster, (ulong)cluster.Random.Next(), cluster.Seed % 4 == 3 ? Nemesis.All : s_faults);
        nemesis.CutPowerAtDiskCalls();
        while (cluster.Now < end)
        {
            var until = cluster.Now + TimeSpan.FromMilliseconds(cluster.Random.Next(MaxFaultMilliseconds >> cluster.Random.Next(3)));
            Disturb(programs[cluster.Random.Next(programs.Count)], until < end ? until : end);
            cluster.RunFor(TimeSpan.FromMilliseconds(cluster.Random.Next(3000)));
        }

        nemesis.Stop();
        Options = Options with { Endpoints = entrance.Options.Endpoints };
        cluster.RunFor(end + s_aftermath - cluster.Now);
    }

    private void Disturb(SimulatedProgram program, TimeSpan until)
    {
        switch (cluster.Random.Next(5))
        {
            case 0:
                cluster.TraceFault($"cut off {program.Name} until {until}");
                program.Link.CutUntil = until;
                break;
            case 1:
                cluster.TraceFault($"drop the answers to {program.Name} until {until}");
                program.Link.InboundCutUntil = until;
                break;
            case 2:
                cluster.TraceFault($"slow down the link of {program.Name} until {until}");
                program.Link.SlowUntil = until;
                break;
            case 3:
                cluster.TraceFault($"refuse new connections until {until}");
                entrance.ClosedUntil = until;
                break;
            default:
                Options = Options with { Endpoints = [.. entrance.Options.Endpoints.Where(_ => cluster.Random.Next(2) == 0)] };
                cluster.TraceFault($"change the endpoints to '{string.Join(',', Options.Endpoints)}'");
                break;
        }
    }
}
