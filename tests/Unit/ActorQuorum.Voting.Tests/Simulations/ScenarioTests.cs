using ActorQuorum.Core.Voting;
using ActorQuorum.TestKit.Voting;

namespace ActorQuorum.Voting.Tests.Simulations;

/// <summary>The 13 scenarios of the Quorum Cluster reference system.</summary>
public sealed class ScenarioTests
{
    private readonly VotingCluster _cluster = new(seed: 7);

    [Fact]
    [Trait("Row", "QC-12")]
    public void A_single_node_is_the_master_after_the_discovery_window()
    {
        _cluster.Start("A");
        _cluster.RunFor(1.9);
        _cluster["A"].Core.Role.ShouldBe(Core.Voting.VotingRole.None);
        _cluster.RunUntilAgreed(0.5, "A");
    }

    [Fact]
    [Trait("Row", "QC-3")]
    public void Two_nodes_agree()
    {
        StartTogether(2);
        _cluster.RunUntilAgreed(3, "A", "B");
    }

    [Fact]
    [Trait("Row", "QC-5")]
    public void When_one_of_two_nodes_is_killed_the_other_stops()
    {
        Two_nodes_agree();
        _cluster["A"].Crash();
        _cluster.RunUntil(() => !_cluster["B"].IsRunning, "B stops", 2);
        _cluster["B"].Stop!.Reason.ShouldBe(VotingStopReason.MoreLostThanLive);
        _cluster["B"].Stop!.Text.ShouldContain("more nodes are lost than connected");
    }

    [Fact]
    [Trait("Row", "QC-6")]
    public void A_node_that_left_can_return_on_another_port()
    {
        Two_nodes_agree();
        _cluster["B"].Leave();
        _cluster.RunUntilAgreed(2, "A");
        Others("A").ShouldBeEmpty();
        _cluster["B"].Start(9999);
        _cluster.RunUntilAgreed(3, "A", "B");
        _cluster["A"].Core.Dispatched.ShouldBeEmpty();
        Others("A").ShouldBe(["B:Live"]);
    }

    [Fact]
    [Trait("Row", "QC-3")]
    public void Three_nodes_started_one_after_the_other_agree()
    {
        foreach (var name in new[] { "A", "B", "C" })
        {
            _cluster.Start(name);
            _cluster.RunFor(3);
        }

        _cluster.RunUntilAgreed(2, "A", "B", "C");
    }

    [Fact]
    [Trait("Row", "QC-6")]
    public void One_of_three_nodes_leaves_and_returns()
    {
        StartThreeAndElect();
        _cluster["C"].Leave();
        _cluster.RunUntilAgreed(2, "A", "B");
        _cluster["C"].Start(9999);
        _cluster.RunUntilAgreed(3, "A", "B", "C");
    }

    [Fact]
    [Trait("Row", "QC-7")]
    public void A_killed_node_counts_as_lost()
    {
        StartThreeAndElect();
        _cluster["C"].Crash();
        _cluster.RunFor(2);
        Others("A").ShouldBe(["B:Live", "C:Lost"]);
        _cluster["A"].Core.Dispatched.ShouldBeEmpty();
    }

    [Fact]
    [Trait("Row", "QC-6")]
    public void A_node_that_left_does_not_count_as_lost()
    {
        StartThreeAndElect();
        _cluster["C"].Leave();
        _cluster.RunFor(2);
        Others("A").ShouldBe(["B:Live"]);
        _cluster["A"].Core.Dispatched.Select(member => member.Name).ShouldBe(["C"]);
    }

    [Fact]
    [Trait("Row", "QC-8")]
    public void The_next_oldest_node_takes_over_when_the_master_is_killed()
    {
        StartTogether(4);
        _cluster.RunUntilAgreed(3, "A", "B", "C", "D");
        _cluster["A"].Crash();
        _cluster.RunUntil(() => _cluster["B"].IsActing, "B is master", 2).ShouldBeLessThan(TimeSpan.FromSeconds(2));
        _cluster.RunFor(1);
        _cluster.Running.ShouldAllBe(voter => voter.Core.Master!.Name == "B");
    }

    [Fact]
    [Trait("Row", "QC-8")]
    public void The_node_with_the_next_lowest_port_takes_over_when_the_master_is_killed()
    {
        for (var i = 0; i < 4; i++)
        {
            _cluster.Start($"{(char)('A' + i)}", 9000 - i, options => options with { Metric = VotingMetric.LowestPort });
            _cluster.RunFor(0.01);
        }

        _cluster.RunUntilAgreed(3, "D", "A", "B", "C");
        _cluster["D"].Crash();
        _cluster.RunUntil(() => _cluster["C"].IsActing, "C is master", 2);
    }

    [Fact]
    [Trait("Row", "QC-5")]
    public void When_two_of_four_nodes_are_killed_the_rest_stop()
    {
        StartTogether(4);
        _cluster.RunUntilAgreed(3, "A", "B", "C", "D");
        _cluster["B"].Crash();
        _cluster["D"].Crash();
        _cluster.RunUntil(() => !_cluster.Running.Any(), "all nodes stop", 3);
        _cluster.Coverage.MinorityStops.ShouldBe(2);
    }

    [Fact]
    [Trait("Row", "QC-8")]
    public void The_master_keeps_its_role_when_a_slave_is_killed()
    {
        StartTogether(4);
        _cluster.RunUntilAgreed(3, "A", "B", "C", "D");
        var masterships = _cluster.Coverage.Masterships;
        _cluster["D"].Crash();
        _cluster.RunFor(5);
        _cluster["A"].IsActing.ShouldBeTrue();
        _cluster.Coverage.Masterships.ShouldBe(masterships);
        _cluster.Coverage.StepDowns.ShouldBe(0);
    }

    [Fact]
    [Trait("Row", "QC-8")]
    public void The_next_oldest_node_takes_over_when_the_master_leaves()
    {
        StartThreeAndElect();
        _cluster["A"].Leave();
        _cluster.RunUntil(() => _cluster["B"].IsActing, "B is master", 0.5).ShouldBeLessThan(TimeSpan.FromSeconds(0.5));
        _cluster.RunUntilAgreed(2, "B", "C");
    }

    [Fact]
    [Trait("Row", "QC-3")]
    public void Three_nodes_started_together_have_a_master_within_a_second_after_the_discovery_window()
    {
        foreach (var name in new[] { "A", "B", "C" }) _cluster.Start(name);
        var took = _cluster.RunUntil(() => _cluster.Masters.Any(), "a master", 5);
        (took - TimeSpan.FromSeconds(2)).ShouldBeLessThan(TimeSpan.FromSeconds(1));
        _cluster.RunUntil(_cluster.IsAgreed, "all agree", 1);
    }

    private void StartThreeAndElect()
    {
        StartTogether(3);
        _cluster.RunUntilAgreed(3, "A", "B", "C");
    }

    /// <summary>Starts the nodes 10 ms apart, so that the first node is the oldest.</summary>
    private void StartTogether(int nodes)
    {
        for (var i = 0; i < nodes; i++)
        {
            _cluster.Start($"{(char)('A' + i)}", 8080 + i);
            _cluster.RunFor(0.01);
        }
    }

    private string[] Others(string name) =>
        [.. _cluster[name].Core.Others.Select(other => $"{other.Member.Name}:{other.State}").Order(StringComparer.Ordinal)];
}
