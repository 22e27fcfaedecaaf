using System.Globalization;
using ActorQuorum.TestKit;
using ActorQuorum.TestKit.Programs;
using Xunit.Abstractions;

namespace ActorQuorum.AkkaHosting.Tests.Simulation;

/// <summary>Runs the lease and the singleton against simulated nodes. ACTORQUORUM_HOLDER_SEEDS sets the number of seeds.</summary>
public sealed class SimulatedHoldersTests(ITestOutputHelper output)
{
    private const ulong DefaultSeeds = 12;

    /// <summary>A lease is rarely replaced while its holder is paused, so further seeds run until that has happened.</summary>
    private const ulong MaxSeeds = 60;

    private static ulong Seeds => Environment.GetEnvironmentVariable("ACTORQUORUM_HOLDER_SEEDS") is { } seeds
        ? ulong.Parse(seeds, CultureInfo.InvariantCulture)
        : DefaultSeeds;

    [Fact]
    public void Leases_and_singletons_have_one_holder_and_rising_tokens_under_all_faults()
    {
        var (lease, singleton) = (new HolderCounts(), new HolderCounts());
        for (ulong seed = 1; seed <= Seeds || (seed <= MaxSeeds && lease.ReplacedWhilePaused == 0); seed++)
        {
            var locks = Run(seed).Programs.Locks;
            lease.Add(locks.GetCounts(LeaseWorkload.Name));
            singleton.Add(locks.GetCounts(SingletonWorkload.Name));
        }

        output.WriteLine($"lease: {lease}\nsingleton: {singleton}");
        foreach (var counts in new[] { lease, singleton })
        {
            counts.Changed.ShouldBeGreaterThan(10);
            counts.Lost.ShouldBeGreaterThan(5);
            counts.Paused.ShouldBeGreaterThan(0);
            counts.ReplacedWhilePaused.ShouldBeGreaterThan(0);
        }

        lease.Evicted.ShouldBeGreaterThan(0);
    }

    [Fact]
    public void The_same_seed_gives_the_same_run() => Run(seed: 3).Cluster.TraceHash.ShouldBe(Run(seed: 3).Cluster.TraceHash);

    private static SimulationRun Run(ulong seed)
    {
        var run = new SimulationRun(new()
        {
            Seed = seed, Nodes = seed % 3 == 0 ? 5 : 3, OperationsPerSecond = 10, Snapshots = true, Compacts = true,
            Changes = seed % 4 == 0,
        });
        run.Add(new LeaseWorkload(run.Programs));
        run.Add(new SingletonWorkload(run.Programs));
        try
        {
            run.Execute();
            return run;
        }
        catch (GuaranteeViolationException violation)
        {
            throw new ShouldAssertException($"seed {seed}: {violation.Message}\n{string.Join('\n', run.Cluster.LastEvents)}", violation);
        }
    }
}
