using ActorQuorum.Core.Tests.Voting.Harness;
using ActorQuorum.Core.Voting;

namespace ActorQuorum.Core.Tests.Voting;

/// <summary>Nodes that leave or become unreachable.</summary>
public sealed class LeavingRowTests
{
    private readonly VotingCoreCluster _cluster = new();

    [Fact]
    [Trait("Row", "QC-6")]
    public void A_goodbye_is_repeated_until_it_is_answered_and_a_return_is_reported()
    {
        _cluster.StartMany(3);
        _cluster.RunUntil(() => _cluster.AgreesOn("A", 3), 5, "three agree");
        _cluster.Cut(["C"], ["A", "B"]);
        _cluster["C"].Leave();
        _cluster.RunFor(0.3);
        _cluster["C"].IsRunning.ShouldBeTrue();
        _cluster.Heal();
        _cluster.RunFor(0.5);
        _cluster["C"].Stop!.Reason.ShouldBe(VotingStopReason.Dispatched);
        _cluster["A"].Core.Dispatched.Select(member => member.Name).ShouldBe(["C"]);
        _cluster["B"].Events.ShouldNotContain(e => e is MemberLost);
        _cluster["A"].Events.ShouldContain(e => e is MemberDispatched);

        _cluster.Start("C", 9999);
        _cluster.RunUntil(() => _cluster["A"].Events.Any(e => e is MemberReturned), 5, "A reports the return");
    }

    [Fact]
    [Trait("Row", "QC-6")]
    public void A_node_stops_soon_even_if_its_goodbye_is_not_answered()
    {
        _cluster.StartMany(2);
        _cluster.RunUntil(() => _cluster.AgreesOn("A", 2), 5, "two agree");
        _cluster.Cut(["A"], ["B"]);
        _cluster["B"].Leave();
        _cluster.RunUntil(() => !_cluster["B"].IsRunning, 1.2, "B stops");
    }

    [Fact]
    [Trait("Row", "QC-7")]
    public void An_unreachable_node_is_marked_as_lost_within_1200_ms()
    {
        _cluster.StartMany(4);
        _cluster.RunUntil(() => _cluster.AgreesOn("A", 4), 5, "four agree");
        _cluster.Cut(["D"], ["A", "B", "C"]);
        _cluster.RunFor(1.2);
        _cluster["A"].Core.Others.Single(other => other.Member.Name == "D").State.ShouldBe(MemberState.Lost);
        _cluster["B"].Master.ShouldBe("A");
    }

    [Fact]
    [Trait("Row", "QC-8")]
    public void An_isolated_master_stops_acting_before_the_next_one_acts()
    {
        _cluster.StartMany(3);
        _cluster.RunUntil(() => _cluster.AgreesOn("A", 3), 5, "three agree");
        _cluster.Cut(["A"], ["B", "C"]);
        var stopped = _cluster.RunUntil(() => !_cluster["A"].IsActing, 1, "A stops");
        stopped.ShouldBeLessThanOrEqualTo(TimeSpan.FromSeconds(0.55), "the deadline is checked once per tick");
        _cluster.RunUntil(() => _cluster["B"].IsActing, 2, "B acts");
        (_cluster["B"].Core.ActingEpoch.Counter > 1).ShouldBeTrue();
    }
}
