using ActorQuorum.Core.Tests.Voting.Harness;
using ActorQuorum.Core.Voting;

namespace ActorQuorum.Core.Tests.Voting;

/// <summary>The 13 scenarios of the Quorum Cluster reference system.</summary>
public sealed class ScenarioTests
{
    private readonly VotingCoreCluster _cluster = new();

    [Fact]
    [Trait("Row", "QC-12")]
    public void A_single_node_is_the_master_after_the_discovery_window()
    {
        var a = _cluster.Start("A");
        _cluster.RunFor(1.9);
        a.Core.Role.ShouldBe(VotingRole.None);
        _cluster.RunFor(0.3);
        a.Core.Role.ShouldBe(VotingRole.Master);
        a.IsActing.ShouldBeTrue();
    }

    [Fact]
    [Trait("Row", "QC-3")]
    public void Two_nodes_agree_on_one_master()
    {
        _cluster.StartMany(2);
        Settle("A", 2);
    }

    [Fact]
    [Trait("Row", "QC-5")]
    public void One_of_two_nodes_is_killed_and_the_other_stops()
    {
        var (a, b) = StartTwo();
        b.Crash();
        _cluster.RunUntil(() => !a.IsRunning, 3, "A stops");
        a.Stop!.Reason.ShouldBe(VotingStopReason.MoreLostThanLive);
        a.Roles[^1].To.ShouldBe(VotingRole.None);
    }

    [Fact]
    [Trait("Row", "QC-6")]
    public void A_node_that_left_can_return_on_another_port()
    {
        var (a, b) = StartTwo();
        b.Leave();
        _cluster.RunUntil(() => !b.IsRunning, 2, "B is gone");
        a.Events.ShouldContain(e => e is MemberDispatched);
        _cluster.RunFor(3);
        a.IsActing.ShouldBeTrue();
        a.Core.Dispatched.Select(member => member.Name).ShouldBe(["B"]);
        _cluster.Start("B", 9999);
        Settle("A", 2);
        a.Core.Dispatched.ShouldBeEmpty();
        a.Events.ShouldContain(e => e is MemberReturned);
        a.Events.ShouldNotContain(e => e is MemberLost);
    }

    [Fact]
    [Trait("Row", "QC-3")]
    public void Three_nodes_started_one_after_the_other_agree_on_one_master()
    {
        _cluster.StartMany(3, TimeSpan.FromSeconds(3));
        Settle("A", 3);
    }

    [Fact]
    [Trait("Row", "QC-6")]
    public void One_of_three_nodes_leaves_and_returns()
    {
        _cluster.StartMany(3);
        Settle("A", 3);
        _cluster["B"].Leave();
        _cluster.RunFor(3);
        Settle("A", 2);
        _cluster.Start("B", 9000);
        Settle("A", 3);
    }

    [Fact]
    [Trait("Row", "QC-7")]
    public void A_killed_node_is_reported_as_lost()
    {
        _cluster.StartMany(3);
        Settle("A", 3);
        _cluster["C"].Crash();
        _cluster.RunFor(2);
        _cluster["A"].Events.ShouldContain(e => e is MemberLost);
        _cluster["A"].Core.Dispatched.ShouldBeEmpty();
        _cluster["A"].Core.Others.Single(other => other.Member.Name == "C").State.ShouldBe(MemberState.Lost);
    }

    [Fact]
    [Trait("Row", "QC-6")]
    public void A_node_that_left_is_not_reported_as_lost()
    {
        _cluster.StartMany(3);
        Settle("A", 3);
        _cluster["C"].Leave();
        _cluster.RunFor(3);
        _cluster["A"].Core.Dispatched.Select(member => member.Name).ShouldBe(["C"]);
        _cluster["A"].Events.ShouldNotContain(e => e is MemberLost);
        _cluster["A"].Core.Roster.Members.Length.ShouldBe(2);
    }

    [Fact]
    [Trait("Row", "QC-8")]
    public void The_master_of_four_is_killed_and_the_next_oldest_takes_over()
    {
        _cluster.StartMany(4);
        Settle("A", 4);
        _cluster["A"].Crash();
        _cluster.RunUntil(() => _cluster["B"].IsActing, 2, "B is master").ShouldBeLessThan(TimeSpan.FromSeconds(2));
        Settle("B", 3);
    }

    [Fact]
    [Trait("Row", "QC-8")]
    public void The_master_of_four_is_killed_and_the_next_by_port_takes_over()
    {
        for (var i = 0; i < 4; i++)
            _cluster.Start($"P{i}", 8084 - i, configure: options => options with { Metric = VotingMetric.LowestPort });
        Settle("P3", 4);
        _cluster["P3"].Crash();
        _cluster.RunUntil(() => _cluster["P2"].IsActing, 2, "P2 is master");
        Settle("P2", 3);
    }

    [Fact]
    [Trait("Row", "QC-5")]
    public void Two_of_four_are_killed_and_the_other_two_stop()
    {
        _cluster.StartMany(4);
        Settle("A", 4);
        _cluster["C"].Crash();
        _cluster["D"].Crash();
        _cluster.RunUntil(() => !_cluster.Running.Any(), 3, "all have stopped");
        _cluster["A"].Stop!.Reason.ShouldBe(VotingStopReason.MoreLostThanLive);
        _cluster["B"].Stop!.Reason.ShouldBe(VotingStopReason.MoreLostThanLive);
    }

    [Fact]
    [Trait("Row", "QC-8")]
    public void A_slave_is_killed_and_the_master_stays()
    {
        _cluster.StartMany(4);
        Settle("A", 4);
        var roles = _cluster["A"].Roles.Count;
        _cluster["D"].Crash();
        _cluster.RunFor(5);
        Settle("A", 3);
        _cluster["A"].Roles.Count.ShouldBe(roles);
    }

    [Fact]
    [Trait("Row", "QC-8")]
    public void The_master_leaves_and_the_next_oldest_takes_over()
    {
        _cluster.StartMany(3);
        Settle("A", 3);
        _cluster["A"].Leave();
        _cluster.RunUntil(() => _cluster["B"].IsActing, 0.5, "B is master").ShouldBeLessThan(TimeSpan.FromSeconds(0.5));
        _cluster.RunFor(1);
        _cluster["A"].Stop!.Reason.ShouldBe(VotingStopReason.Dispatched);
        Settle("B", 2);
    }

    private (VotingCoreNode A, VotingCoreNode B) StartTwo()
    {
        var nodes = _cluster.StartMany(2);
        Settle("A", 2);
        return (nodes[0], nodes[1]);
    }

    private void Settle(string master, int members) =>
        _cluster.RunUntil(
            () => _cluster.Running.Count() == members && _cluster[master].IsActing
                && _cluster.Running.All(node => node.Master == master && node.Core.Roster is { IsChanging: false } roster
                    && roster.Stamp == _cluster[master].Core.Roster.Stamp
                    && roster.Members.Count(entry => _cluster.Running.Any(running => running.Self.Id == entry.Id)) == members),
            10, $"{members} nodes agree on {master} as master");
}
