using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Invariants.Members;

namespace ActorQuorum.TestKit.Tests.Simulation;

/// <summary>
/// A stopped node goes solo or is reset while the rest of its cluster continues. The invariants are checked in both clusters.
/// </summary>
[Trait("Row", "CO-4")]
[Trait("Row", "CO-5")]
public sealed class SoloAndResetTests
{
    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    [InlineData(3, true)]
    public void A_solo_node_becomes_leader_in_a_higher_term_with_all_its_data(ulong seed, bool snapshots)
    {
        var (cluster, node) = CreateClusterWithStoppedNode(seed, snapshots);
        var soloNode = cluster.MakeSolo(node.Node);
        cluster.Restart(soloNode);
        RunUntilSoloLeader(cluster, soloNode);

        soloNode.ClusterId.ShouldNotBe(cluster.Leader!.ClusterId);
        soloNode.Term.ShouldBeGreaterThan(node.Term);
        soloNode.Core.Membership.Members.Select(member => member.Id).ShouldBe([soloNode.Id]);
        soloNode.Content.ShouldBe(node.Content, ignoreOrder: true);
        ShouldSucceed(cluster, cluster.Put(soloNode, "mine", "1"));
        var read = cluster.Get(soloNode, "a9");
        ShouldSucceed(cluster, read);
        read.Value.ShouldBe("9");
    }

    /// <summary>The offline solo command must work without the node's processors.</summary>
    [Fact]
    [Trait("Row", "CO-2")]
    public void A_node_with_commands_for_processors_can_go_solo()
    {
        var cluster = new SimulatedCluster(3, seed: 9, build: builder => builder.AddProcessor("note", (store, payload) =>
        {
            store.Put(payload, "noted");
            return payload;
        }));
        var leader = cluster.RunUntilLeader();
        for (var i = 0; i < 5; i++) ShouldSucceed(cluster, cluster.Enqueue(leader, "note", $"a{i}"));
        cluster.RunUntilConverged();
        var node = cluster.Nodes.First(candidate => candidate != leader);
        var content = new Dictionary<string, string>(node.Content);
        cluster.Crash(node);
        var soloNode = cluster.MakeSolo(node);
        cluster.Restart(soloNode);
        RunUntilSoloLeader(cluster, soloNode);

        soloNode.Content.ShouldBe(content, ignoreOrder: true);
        soloNode.Content.Count.ShouldBe(5);
        ShouldSucceed(cluster, cluster.Enqueue(soloNode, "note", "mine"));
        soloNode.Content.Count.ShouldBe(6);
    }

    /// <summary>The node's log has an entry that the old cluster never committed. The solo cluster commits that entry.</summary>
    [Fact]
    public void A_solo_node_commits_its_uncommitted_entries()
    {
        var (cluster, node) = CreateClusterWithStoppedNode(seed: 10, snapshots: true);
        cluster.Restart(node.Node);
        cluster.RunUntilConverged();
        var leader = cluster.RunUntilLeader();
        cluster.Isolate(leader);
        cluster.Put(leader, "nobody else's", "1");
        cluster.RunUntil(() => leader.Core.Log.DurableIndex > leader.CommitIndex, "only the old leader has the entry");
        cluster.Crash(leader);
        cluster.Heal();
        var soloNode = cluster.MakeSolo(leader);
        cluster.Restart(soloNode);
        RunUntilSoloLeader(cluster, soloNode);
        ShouldSucceed(cluster, cluster.Put(cluster.RunUntilLeader(), "others'", "1"));

        soloNode.Content.Keys.ShouldBe([.. node.Content.Keys, "nobody else's"], ignoreOrder: true);
        cluster.Leader!.Content.Keys.ShouldBe([.. node.Content.Keys, "others'"], ignoreOrder: true);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_solo_node_and_its_old_cluster_ignore_each_other(ulong seed)
    {
        var (cluster, node) = CreateClusterWithStoppedNode(seed, snapshots: false);
        var messageCount = 0;
        cluster.Drop(message =>
        {
            if (message.From == node.Node.Name || message.To == node.Node.Name) messageCount++;
            return false;
        });
        var soloNode = cluster.MakeSolo(node.Node);
        cluster.Restart(soloNode);
        cluster.RunFor(TimeSpan.FromSeconds(2));

        // Force an election in both clusters, because a node without a leader sends messages to all members that it knows.
        cluster.Crash(soloNode);
        cluster.Restart(soloNode);
        var leader = cluster.Leader!;
        cluster.Crash(leader);
        cluster.RunFor(TimeSpan.FromSeconds(1));
        cluster.Restart(leader);
        cluster.RunFor(TimeSpan.FromSeconds(3));

        messageCount.ShouldBe(0);
        soloNode.Role.ShouldBe(Role.Leader);
        soloNode.Content.ShouldBe(node.Content, ignoreOrder: true);
    }

    [Fact]
    public void The_old_cluster_continues_with_all_acknowledged_writes()
    {
        var (cluster, node) = CreateClusterWithStoppedNode(seed: 4, snapshots: true);
        var soloNode = cluster.MakeSolo(node.Node);
        cluster.Restart(soloNode);
        cluster.RunUntil(() => soloNode.Role == Role.Leader, "the solo node is the leader");
        ShouldSucceed(cluster, cluster.Put(soloNode, "mine", "1"));
        var leader = cluster.RunUntilLeader();
        for (var i = 0; i < 20; i++) ShouldSucceed(cluster, cluster.Put(leader, $"b{i}", $"{i}"));
        cluster.Crash(leader);
        cluster.RunFor(TimeSpan.FromSeconds(1));
        cluster.Restart(leader);
        cluster.RunUntilLeader();
        cluster.RunUntilConverged();

        string[] expectedKeys = [.. node.Content.Keys, .. Enumerable.Range(0, 20).Select(i => $"b{i}")];
        foreach (var member in cluster.Members) member.Content.Keys.ShouldBe(expectedKeys, ignoreOrder: true);
        cluster.Members.Count.ShouldBe(2);
    }

    [Theory]
    [InlineData(5, false)]
    [InlineData(6, true)]
    public void A_reset_node_does_not_count_toward_a_quorum_until_the_cluster_has_accepted_it(ulong seed, bool snapshots)
    {
        var (cluster, node) = CreateClusterWithStoppedNode(seed, snapshots);
        var before = node.Node.Incarnation;
        var resetNode = cluster.Reset(node.Node);
        resetNode.ShouldBeSameAs(node.Node);
        var other = cluster.Nodes.First(candidate => candidate.IsRunning && candidate != cluster.Leader);
        cluster.Crash(other);
        cluster.Crash(cluster.Leader!);
        cluster.Restart(resetNode);
        cluster.Restart(other);
        resetNode.Incarnation.ShouldNotBe(before);

        // The reset member cannot vote, so the two running members are not a majority.
        cluster.RunFor(TimeSpan.FromSeconds(5));
        cluster.Leader.ShouldBeNull();
        resetNode.CanVote.ShouldBeFalse();
        resetNode.LogTerms.ShouldBeEmpty();

        cluster.Restart(cluster.Nodes.Single(candidate => !candidate.IsRunning));
        cluster.RunUntil(() => resetNode.IsRunning && resetNode.CanVote, "the node can vote again");
        cluster.RunUntilConverged();
        resetNode.Content.ShouldBe(node.Content, ignoreOrder: true);
        cluster.Crash(other);
        ShouldSucceed(cluster, cluster.Put(cluster.RunUntilLeader(), "then", "1"));
    }

    [Fact]
    public void A_reset_solo_node_rejoins_its_old_cluster_and_receives_its_data()
    {
        var (cluster, node) = CreateClusterWithStoppedNode(seed: 7, snapshots: true);
        var soloNode = cluster.MakeSolo(node.Node);
        cluster.Restart(soloNode);
        cluster.RunUntil(() => soloNode.Role == Role.Leader, "the solo node is the leader");
        ShouldSucceed(cluster, cluster.Put(soloNode, "mine", "1"));
        cluster.Crash(soloNode);
        var resetNode = cluster.Reset(soloNode);
        resetNode.ShouldBeSameAs(node.Node);
        cluster.Restart(resetNode);
        cluster.RunUntil(() => resetNode.CanVote, "the node can vote again");
        cluster.RunUntilConverged();

        resetNode.ClusterId.ShouldBe(cluster.Leader!.ClusterId);
        resetNode.Content.ShouldBe(node.Content, ignoreOrder: true);
    }

    [Fact]
    public void A_solo_node_cannot_be_started_as_a_member_of_its_old_cluster()
    {
        var (cluster, node) = CreateClusterWithStoppedNode(seed: 8, snapshots: false);
        cluster.MakeSolo(node.Node);
        Should.Throw<InvalidOperationException>(() => cluster.Restart(node.Node)).Message.ShouldContain("has left its cluster");
        Should.Throw<InvalidOperationException>(() => cluster.MakeSolo(cluster.Leader!)).Message.ShouldContain("stop or crash");
    }

    [Fact]
    public void A_reset_founder_does_not_form_a_new_cluster()
    {
        var (cluster, newcomers) = CreateExpandedCluster(seed: 10);
        var founder = cluster["n1"];
        cluster.Crash(founder);
        cluster.Reset(founder);
        cluster.Restart(founder);
        cluster.RunUntil(() => founder.CanVote, "the existing cluster has accepted the founder");
        cluster.RunUntilConverged();
        founder.Content.ShouldBe(newcomers[0].Content, ignoreOrder: true);
    }

    [Fact]
    public void A_node_that_joined_can_go_solo_and_return()
    {
        var (cluster, newcomers) = CreateExpandedCluster(seed: 11);
        var joinedNode = newcomers[0];
        cluster.Crash(joinedNode);
        var soloNode = cluster.MakeSolo(joinedNode);
        cluster.Restart(soloNode);
        cluster.RunUntil(() => soloNode.Role == Role.Leader, "the solo node is the leader");
        ShouldSucceed(cluster, cluster.Put(soloNode, "mine", "1"));
        cluster.Crash(soloNode);
        cluster.Restart(cluster.Reset(soloNode));
        cluster.RunUntil(() => joinedNode.CanVote, "the node can vote again");
        cluster.RunUntilConverged();
        joinedNode.Content.ShouldBe(newcomers[1].Content, ignoreOrder: true);
        joinedNode.Content.Keys.ShouldNotContain("mine");
    }

    [Fact]
    public void The_same_command_in_two_clusters_is_detected()
    {
        var (cluster, node) = CreateClusterWithStoppedNode(seed: 9, snapshots: false);
        var soloNode = cluster.MakeSolo(node.Node);
        cluster.Restart(soloNode);
        cluster.RunUntil(() => soloNode.Role == Role.Leader, "the solo node is the leader");

        // Two clusters never reach the same term, so the test compares the solo cluster's history with itself.
        var committed = soloNode.Invariants.Committed;
        ClusterHistory own = new(committed, committed.Entries.Count), other = new(committed);
        soloNode.Invariants.Add(new ClustersStaySeparate([own, other], own));
        Should.Throw<GuaranteeViolationException>(() => ShouldSucceed(cluster, cluster.Put(soloNode, "same", "1")))
            .Guarantee.ShouldBe("ClustersStaySeparate");
    }

    [Fact]
    public void A_solo_node_continues_above_the_revisions_and_terms_that_it_missed()
    {
        var (cluster, node) = CreateClusterWithStoppedNode(seed: 12, snapshots: true);
        for (var i = 0; i < 5; i++)
        {
            var leader = cluster.RunUntilLeader();
            ShouldSucceed(cluster, cluster.Put(leader, "missed", $"{i}"));
            cluster.Crash(leader);
            cluster.Restart(leader);
        }

        var last = cluster.RunUntilLeader();
        ShouldSucceed(cluster, cluster.Put(last, "missed", "last"));
        var soloNode = cluster.MakeSolo(node.Node);
        cluster.Restart(soloNode);
        RunUntilSoloLeader(cluster, soloNode);

        soloNode.Revision.ShouldBeGreaterThan(last.Revision);
        soloNode.Term.ShouldBeGreaterThan(last.Term);
    }

    private static void RunUntilSoloLeader(SimulatedCluster cluster, SimulatedNode soloNode) =>
        cluster.RunUntil(
            () => soloNode.Role == Role.Leader && soloNode.AppliedIndex == soloNode.Core.Log.LastIndex,
            "the solo node is the leader, and has applied all entries");

    private static (SimulatedCluster Cluster, StoppedNodeState Node) CreateClusterWithStoppedNode(ulong seed, bool snapshots)
    {
        var cluster = new SimulatedCluster(
            3, seed, options => snapshots ? options with { Snapshot = new() { Entries = 10, TrailingEntries = 2 } } : options);
        var leader = cluster.RunUntilLeader();
        for (var i = 0; i < 30; i++) ShouldSucceed(cluster, cluster.Put(leader, $"a{i}", $"{i}"));
        cluster.RunUntilConverged();
        cluster.RunFor(TimeSpan.FromSeconds(1));
        var node = cluster.Nodes.First(candidate => candidate != cluster.Leader);
        var stopped = new StoppedNodeState(node, node.Term, new Dictionary<string, string>(node.Content));
        if (snapshots) node.LogBaseIndex.ShouldBeGreaterThan(0);
        cluster.Crash(node);
        return (cluster, stopped);
    }

    private static (SimulatedCluster Cluster, SimulatedNode[] Newcomers) CreateExpandedCluster(ulong seed)
    {
        var cluster = new SimulatedCluster(1, seed);
        var leader = cluster.RunUntilLeader();
        SimulatedNode[] newcomers = [cluster.Add(), cluster.Add()];
        ShouldSucceed(cluster, cluster.Attach(leader, newcomers));
        foreach (var newcomer in newcomers) cluster.Join(newcomer);
        cluster.RunUntilSettled();
        for (var i = 0; i < 10; i++) ShouldSucceed(cluster, cluster.Put(leader, $"a{i}", $"{i}"));
        cluster.RunUntilConverged();
        return (cluster, newcomers);
    }

    private static void ShouldSucceed(SimulatedCluster cluster, SimulatedRequest request)
    {
        cluster.RunUntilEnded(request);
        request.Error.ShouldBeNull(request.Message);
    }

    private sealed record StoppedNodeState(SimulatedNode Node, long Term, IReadOnlyDictionary<string, string> Content);
}
