using ActorQuorum.TestKit.Faults;
using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Tests.Simulation;

public sealed class SlowReaderTests
{
    private const int MaxSeeds = 30;

    [Fact]
    [Trait("Length", "long")]
    public void A_range_of_seeds_reaches_each_path_of_the_slow_readers_and_of_idempotency_keys()
    {
        var missed = typeof(ClientCounts).GetProperties().ToList();
        for (var seed = 1UL; seed <= MaxSeeds && missed.Count > 0; seed++)
        {
            var run = new SimulationRun(new()
            {
                Seed = seed, Nodes = 3, Duration = TimeSpan.FromSeconds(10), ValueFiles = true, Compacts = true, Snapshots = true,
                SlowReaders = true, IdempotencyKeys = true, Faults = [FaultKind.Crash, FaultKind.Partition, FaultKind.DamageValues],
            });
            run.Execute();
            missed.RemoveAll(count => count.GetValue(run.Cluster.ClientCoverage) is > 0L);
        }

        missed.Select(count => count.Name).ShouldBeEmpty();
    }

    [Fact]
    [Trait("Length", "long")]
    public void The_same_seed_gives_the_same_run()
    {
        static ulong Hash() => new SimulationRun(new()
        {
            Seed = 2, Nodes = 3, Duration = TimeSpan.FromSeconds(4), ValueFiles = true, Compacts = true, Snapshots = true,
            SlowReaders = true, IdempotencyKeys = true, ChoosesPriorities = true,
        }).Execute().TraceHash;

        Hash().ShouldBe(Hash());
    }

    [Fact]
    public void About_a_third_of_the_seeds_have_priorities() =>
        Enumerable.Range(1, 300).Count(seed => RandomSettings.ChoosePriorities((ulong)seed) is not null).ShouldBeInRange(75, 125);
}
