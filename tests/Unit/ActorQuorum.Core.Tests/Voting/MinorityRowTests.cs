using ActorQuorum.Core.Tests.Voting.Harness;
using ActorQuorum.Core.Voting;

namespace ActorQuorum.Core.Tests.Voting;

/// <summary>A node without a majority stops.</summary>
public sealed class MinorityRowTests
{
    private readonly VotingCoreCluster _cluster = new();

    [Fact]
    [Trait("Row", "QC-5")]
    public void Three_of_five_nodes_keep_running_but_two_of_five_stop()
    {
        _cluster.StartMany(5);
        _cluster.RunUntil(() => _cluster.AgreesOn("A", 5), 5, "five agree");
        _cluster["D"].Crash();
        _cluster["E"].Crash();
        _cluster.RunFor(3);
        _cluster.Running.Count().ShouldBe(3);
        _cluster["A"].IsActing.ShouldBeTrue();
        _cluster["C"].Crash();
        _cluster.RunFor(3);
        _cluster.Running.ShouldBeEmpty();
    }

    [Fact]
    [Trait("Row", "QC-5")]
    public void A_node_that_crashes_repeatedly_counts_as_one_lost_node()
    {
        _cluster.StartMany(3);
        _cluster.RunUntil(() => _cluster.AgreesOn("A", 3), 5, "three agree");
        for (var times = 1; times <= 5; times++)
        {
            _cluster["C"].Crash();
            _cluster.RunFor(times * 0.4);
            _cluster.Start("C", 9000 + times);
            _cluster.RunUntil(() => _cluster.AgreesOn("A", 3), 5, $"C has returned {times} times");
        }

        _cluster["A"].Core.Others.ShouldAllBe(other => other.State == MemberState.Live);
        _cluster["A"].Core.Roster.Members.Length.ShouldBe(3);
    }

    [Fact]
    [Trait("Row", "QC-5")]
    public void A_partition_does_not_get_a_majority_from_new_nodes()
    {
        _cluster.StartMany(3);
        _cluster.RunUntil(() => _cluster.AgreesOn("A", 3), 5, "three agree");
        _cluster.Cut(["A", "B"], ["C", "D", "E"]);
        _cluster.Start("D");
        _cluster.Start("E");
        var formation = _cluster["A"].Core.Epoch.Formation;
        _cluster.RunFor(6);
        _cluster["C"].Stop!.Reason.ShouldBe(VotingStopReason.MoreLostThanLive);
        _cluster["A"].IsActing.ShouldBeTrue();
        _cluster.Masters.Count(master => master.Core.ActingEpoch.Formation == formation).ShouldBe(1);
    }

    [Fact]
    [Trait("Row", "QC-5")]
    public void A_minority_that_waits_has_no_master_and_joins_again()
    {
        for (var i = 0; i < 4; i++)
        {
            _cluster.Start(((char)('A' + i)).ToString(), configure: options => options with { OnMinority = OnMinority.Wait });
            _cluster.RunFor(0.01);
        }

        _cluster.RunUntil(() => _cluster.AgreesOn("A", 4), 5, "four agree");
        _cluster.Cut(["A", "B"], ["C", "D"]);
        _cluster.RunFor(5);
        _cluster.Running.Count().ShouldBe(4);
        _cluster.Masters.ShouldBeEmpty();
        _cluster.Heal();
        _cluster.RunUntil(() => _cluster.AgreesOn("A", 4), 5, "four agree again");
    }

    [Fact]
    [Trait("Row", "QC-5")]
    public void A_waiting_node_recognizes_its_returning_peer_by_name()
    {
        _cluster.Start("A", configure: Waiting);
        _cluster.Start("B", configure: Waiting);
        _cluster.RunUntil(() => _cluster.AgreesOn("A", 2), 5, "two agree");
        _cluster["B"].Crash();
        _cluster.RunFor(10);
        _cluster.Masters.ShouldBeEmpty();
        _cluster.Start("B", 9999, configure: Waiting);
        _cluster.RunUntil(() => _cluster.AgreesOn("A", 2), 5, "two agree again");
    }

    private static VotingOptions Waiting(VotingOptions options) => options with { OnMinority = OnMinority.Wait };
}
