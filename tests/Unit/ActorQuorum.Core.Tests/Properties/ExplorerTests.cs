using ActorQuorum.Explorer.Searches;
using ActorQuorum.Explorer.Steps;

namespace ActorQuorum.Core.Tests.Properties;

/// <summary>Tests the explorer itself. Its searches run in <c>build.ps1 prove explore</c>.</summary>
public sealed class ExplorerTests
{
    private const string Busy =
        "3+1 SmallAppends, LateReports: wait 3; timeout 1; run; write 1; add 1 4; run 5; snapshot 1; timeout 2; read 1; run 3";

    [Theory]
    [Trait("Kind", "search")]
    [Trait("Length", "long")]
    [InlineData(1)]
    public void Random_walks_keep_all_guarantees(ulong seed)
    {
        const int Walks = 400;
        var result = new RandomWalks(seed * Walks, Walks).Run();
        if (result.Counterexample is { } found) Assert.Fail(found.Shrink().ToString());
        result.LivenessRuns.ShouldBeGreaterThan(Walks);
    }

    [Fact]
    public void The_same_steps_give_the_same_state() => GetHash(Busy).ShouldBe(GetHash(Busy));

    [Fact]
    public void A_step_changes_the_fingerprint_and_leaves_the_state_before_it_unchanged()
    {
        var world = Trace.Parse(Busy).Follow();
        StepKind[] kinds = [StepKind.Deliver, StepKind.Tick, StepKind.Timeout, StepKind.Write, StepKind.Crash, StepKind.Restore];
        var steps = kinds.SelectMany(kind => Choices.List(world, kind)).ToList();

        var hashes = steps.ConvertAll(step => Transitions.After(world, step).GetHash(isOrdered: true));

        // The nodes compute their fingerprints only now, after the steps have run on their copies.
        world.GetHash(isOrdered: true).ShouldBe(GetHash(Busy));
        hashes.Count.ShouldBeGreaterThan(20);
        hashes.ShouldNotContain(GetHash(Busy));
    }

    [Fact]
    public void Independent_steps_in_either_order_give_equal_states() =>
        GetHash("3+0: wait 9; tick 2; tick 3").ShouldBe(GetHash("3+0: wait 9; tick 3; tick 2"));

    [Fact]
    public void An_exhaustive_search_visits_each_state_once()
    {
        var result = new ExhaustiveSearch("2+0: wait 9", "pause 2").Run();

        result.Counterexample.ShouldBeNull();
        result.States.ShouldBe(6, "two nodes share up to two pauses in 1 + 2 + 3 ways");
    }

    [Fact]
    public void A_trace_reads_back_from_its_text() => Trace.Parse(Busy).ToString().ShouldBe(Busy);

    [Fact]
    public void The_first_states_of_the_searches_have_the_members_that_their_traces_add()
    {
        Describe("1+2: wait 9; add 1 23; wait 4").ShouldBe("123 of 123");
        Describe("3+1: wait 3; timeout 1; run; learner 1 4; wait 3").ShouldBe("123 of 1234");

        static string Describe(string trace)
        {
            var world = Trace.Parse(trace).Follow();
            world[1].IsLeader.ShouldBeTrue();
            var voters = world.History.Membership.Voters.Select(voter => voter.Id);
            var accepted = world.Nodes.Where(node => node.Core.CanVote).Select(node => node.Number);
            return $"{string.Concat(voters)} of {string.Concat(accepted)}";
        }
    }

    private static ulong GetHash(string trace) => Trace.Parse(trace).Follow().GetHash(isOrdered: true);
}
