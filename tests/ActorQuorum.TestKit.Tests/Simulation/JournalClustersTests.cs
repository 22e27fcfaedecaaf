using ActorQuorum.TestKit.JournalClusters;

namespace ActorQuorum.TestKit.Tests.Simulation;

public sealed class JournalClustersTests
{
    [Fact]
    public void The_same_seed_gives_the_same_run() => Run(3, seconds: 4).TraceHash.ShouldBe(Run(3, seconds: 4).TraceHash);

    [Fact]
    [Trait("Length", "long")]
    public void A_journal_keeps_its_guarantees_while_it_grows_under_faults()
    {
        var runs = Enumerable.Range(1, 8).Select(seed => Run((ulong)seed, seconds: 10).Counts).ToList();

        runs.ShouldAllBe(run => run.Events > 0 && run.Moves > 0);
        runs.ShouldContain(run => run.Interruptions > 0);
        runs.ShouldContain(run => run.Erasures > 0);
        runs.ShouldContain(run => run.Restores > 0);
    }

    private static JournalClustersRun Run(ulong seed, int seconds)
    {
        var run = new JournalClustersRun(new() { Seed = seed, Duration = TimeSpan.FromSeconds(seconds) });
        run.Execute();
        return run;
    }
}
