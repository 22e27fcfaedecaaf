using System.Globalization;
using System.Reflection;
using ActorQuorum.TestKit;
using ActorQuorum.TestKit.Invariants;
using ActorQuorum.TestKit.Programs;
using Akka.Util;
using Xunit.Abstractions;

namespace ActorQuorum.AkkaHosting.Tests.Simulation;

/// <summary>Runs the lease and the singleton against simulated nodes. ACTORQUORUM_HOLDER_SEEDS sets the number of seeds.</summary>
public sealed class SimulatedHoldersTests(ITestOutputHelper output)
{
    // The first seeds are known to replace a paused holder, which is rare. If a change makes them useless, the others are tried.
    private static readonly int[] s_seeds = [2, 4, 18];

    private static int MinSeeds =>
        int.Parse(Environment.GetEnvironmentVariable("ACTORQUORUM_HOLDER_SEEDS") ?? "5", CultureInfo.InvariantCulture);

    [Fact]
    [Trait("Length", "long")]
    public void Leases_and_singletons_have_one_holder_and_rising_tokens_under_all_faults()
    {
        var (lease, singleton) = (new HolderCounts(), new HolderCounts());
        foreach (var seed in s_seeds.Union(Enumerable.Range(1, MinSeeds + 60)).TakeWhile((_, done) => done < MinSeeds || !HasReachedAll()))
        {
            var locks = Run((ulong)seed).Programs.Locks;
            Counters.Add(lease, locks.GetCounts(LeaseWorkload.Name));
            Counters.Add(singleton, locks.GetCounts(SingletonWorkload.Name));
        }

        output.WriteLine($"lease: {lease}\nsingleton: {singleton}");
        HasReachedAll().ShouldBeTrue();

        bool HasReachedAll() => lease.Evicted > 0
            && new[] { lease, singleton }.All(counts => counts is { Changed: > 10, Lost: > 5, Paused: > 0, ReplacedWhilePaused: > 0 });
    }

    [Fact]
    [Trait("Length", "long")]
    public void The_same_seed_gives_the_same_run() => Run(seed: 3).Cluster.TraceHash.ShouldBe(Run(seed: 3).Cluster.TraceHash);

    /// <summary>The singleton stores its actor's path. That ends with a random number of Akka, whose length changes the run.</summary>
    private static void SeedActorIds(ulong seed)
    {
        var generators = typeof(ThreadLocalRandom).GetField("_rng", BindingFlags.NonPublic | BindingFlags.Static)!.GetValue(null);
        ((ThreadLocal<Random>)generators!).Value = new((int)seed);
    }

    private static SimulationRun Run(ulong seed)
    {
        SeedActorIds(seed);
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
