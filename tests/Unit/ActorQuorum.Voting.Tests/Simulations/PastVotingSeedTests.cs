using ActorQuorum.TestKit.Voting;

namespace ActorQuorum.Voting.Tests.Simulations;

/// <summary>Replays seeds that once exposed a bug in the broadcast election, using their original settings.</summary>
[Trait("Row", "QC-14")]
public sealed class PastVotingSeedTests
{
    [Theory]
    [Trait("Length", "long")]
    [InlineData(133, 2, "the founder of a formation crashed, and another node founded the next one within its discovery window")]
    [InlineData(1725, 4, "some nodes did not count a lost member because they had newer messages from it")]
    [InlineData(285, 5, "a replaced member had claimed a higher epoch than its master, and ignored the master afterwards")]
    [InlineData(1098, 5, "only a new member had the newest roster, and nodes with an older roster did not vote for it")]
    public void A_seed_that_found_a_bug_passes_now(ulong seed, int nodes, string bug)
    {
        var report = new VotingSimulationRun(new() { Seed = seed, Nodes = nodes, Duration = TimeSpan.FromSeconds(20) }).Execute();
        report.Coverage.Masterships.ShouldBeGreaterThan(0, bug);
    }

    [Fact]
    [Trait("Length", "medium")]
    public void The_same_seed_reproduces_the_same_run()
    {
        var (one, other) = (Run(42), Run(42));
        one.TraceHash.ShouldBe(other.TraceHash);
        one.Steps.ShouldBe(other.Steps);
        Run(43).TraceHash.ShouldNotBe(one.TraceHash);
    }

    private static VotingSimulationReport Run(ulong seed) =>
        new VotingSimulationRun(new() { Seed = seed, Duration = TimeSpan.FromSeconds(10) }).Execute();
}
