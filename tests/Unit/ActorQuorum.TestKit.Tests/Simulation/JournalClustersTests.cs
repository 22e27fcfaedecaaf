using ActorQuorum.Proofs.JournalClusters;
using ActorQuorum.Proofs.JournalOperators;

namespace ActorQuorum.TestKit.Tests.Simulation;

public sealed class JournalClustersTests
{
    [Fact]
    [Trait("Length", "long")]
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

    [Fact]
    [Trait("Length", "long")]
    public void The_same_seed_gives_the_same_operator() => Operate(3, seconds: 3).TraceHash.ShouldBe(Operate(3, seconds: 3).TraceHash);

    [Fact]
    [Trait("Length", "long")]
    public void Actors_recover_true_states_whatever_the_operator_does()
    {
        var runs = Enumerable.Range(1, 12).Select(seed => Operate((ulong)seed, seconds: 10).Counts).ToList();

        runs.ShouldAllBe(run => run.Recoveries > 0);
        runs.ShouldContain(
            run => run.Erasures > 0 && run.Imports > 0 && run.AddedClusters > 0 && run.Restores > 0 && run.JournalCopies > 0);
    }

    private static JournalOperatorRun Operate(ulong seed, int seconds)
    {
        var run = new JournalOperatorRun(new() { Seed = seed, Duration = TimeSpan.FromSeconds(seconds) });
        run.Execute();
        return run;
    }

    private static JournalClustersRun Run(ulong seed, int seconds)
    {
        var run = new JournalClustersRun(new() { Seed = seed, Duration = TimeSpan.FromSeconds(seconds) });
        run.Execute();
        return run;
    }
}
