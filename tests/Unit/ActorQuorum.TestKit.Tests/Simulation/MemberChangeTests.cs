using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Events;

namespace ActorQuorum.TestKit.Tests.Simulation;

[Trait("Row", "CO-3")]
public sealed class MemberChangeTests
{
    [Fact]
    public void A_cluster_keeps_its_data_when_members_are_added_and_removed()
    {
        var cluster = new SimulatedCluster(1, seed: 3);
        var first = cluster.RunUntilLeader();
        ShouldSucceed(cluster, cluster.Put(first, "a", "1"));
        var (second, third) = (cluster.Add(), cluster.Add());
        ShouldSucceed(cluster, cluster.Attach(first, second, third));
        cluster.Join(second);
        cluster.Join(third);
        cluster.RunUntilSettled();
        cluster.Voters.ShouldBe(["n1", "n2", "n3"]);
        ShouldSucceed(cluster, cluster.Put(second, "b", "2"));
        ShouldSucceed(cluster, cluster.Detach(second, first));
        cluster.Voters.ShouldBe(["n2", "n3"]);
        cluster.Crash(first);
        ShouldSucceed(cluster, cluster.Put(third, "c", "3"));
        cluster.RunUntilConverged();
        third.Content.Keys.Order(StringComparer.Ordinal).ShouldBe(["a", "b", "c"]);
    }

    [Fact]
    public void A_detached_node_can_be_added_again_with_its_disk()
    {
        var cluster = new SimulatedCluster(3, seed: 4);
        var leader = cluster.RunUntilLeader();
        var detachedNode = cluster.Nodes.First(node => node != leader);
        ShouldSucceed(cluster, cluster.Detach(leader, detachedNode));
        cluster.RunFor(TimeSpan.FromSeconds(3));
        var refused = cluster.Put(detachedNode, "a", "1");
        cluster.RunUntilEnded(refused);
        refused.Error.ShouldBe(QuorumError.NotAMember);
        leader.Role.ShouldBe(ActorQuorum.Role.Leader, "a detached node causes no election");
        ShouldSucceed(cluster, cluster.Attach(leader, detachedNode));
        cluster.RunUntilSettled();
        cluster.Voters.Count.ShouldBe(3);
        cluster.RunUntilConverged();
        ShouldSucceed(cluster, cluster.Put(detachedNode, "a", "1"));
    }

    [Fact]
    public void A_leader_is_detached_by_its_successor()
    {
        var cluster = new SimulatedCluster(3, seed: 5);
        var leader = cluster.RunUntilLeader();
        var receiver = cluster.Nodes.First(node => node != leader);
        ShouldSucceed(cluster, cluster.Detach(receiver, leader));
        cluster.RunUntilLeader().ShouldNotBe(leader);
        cluster.Voters.ShouldNotContain(leader.Name);
        var newLeader = cluster.RunUntilLeader();
        ShouldSucceed(cluster, cluster.Put(receiver, "a", "1"));
        newLeader.Term.ShouldBeLessThan(5);
    }

    [Theory]
    [InlineData("attach", QuorumError.AlreadyAMember)]
    [InlineData("detach non-member", QuorumError.NoSuchMember)]
    [InlineData("detach all", QuorumError.TooFewVoters)]
    [InlineData("promote voter", QuorumError.NotALearner)]
    [InlineData("promote late", QuorumError.LearnerBehind)]
    public void An_impossible_change_gets_the_same_error_on_every_node(string change, QuorumError error)
    {
        var cluster = new SimulatedCluster(3, seed: 6);
        var leader = cluster.RunUntilLeader();
        var laggingLearner = cluster.Add();
        ShouldSucceed(cluster, cluster.AttachLearners(leader, laggingLearner));
        var nonMember = cluster.Add();
        foreach (var receiver in cluster.Nodes.Where(node => node.IsRunning))
        {
            var refused = change switch
            {
                "attach" => cluster.Attach(receiver, leader),
                "detach non-member" => cluster.Detach(receiver, nonMember),
                "detach all" => cluster.Detach(receiver, [.. cluster.Nodes.Take(3)]),
                "promote voter" => cluster.Promote(receiver, leader),
                _ => cluster.Promote(receiver, laggingLearner),
            };
            cluster.RunUntilEnded(refused);
            refused.Error.ShouldBe(error);
            refused.Message.ShouldNotBeNullOrEmpty();
        }

        cluster.Voters.ShouldBe(["n1", "n2", "n3"]);
    }

    [Fact]
    public void A_founder_with_a_new_disk_finds_its_cluster_without_the_other_founders()
    {
        var cluster = new SimulatedCluster(3, seed: 8);
        var leader = cluster.RunUntilLeader();
        SimulatedNode[] newcomers = [cluster.Add(), cluster.Add(), cluster.Add()];
        ShouldSucceed(cluster, cluster.Attach(leader, newcomers));
        foreach (var newcomer in newcomers) cluster.Join(newcomer);
        cluster.RunUntilSettled();
        foreach (var founder in new[] { "n2", "n3" })
        {
            ShouldSucceed(cluster, cluster.Detach(newcomers[0], cluster[founder]));
            cluster.Crash(cluster[founder]);
        }

        var wipedNode = cluster["n1"];
        cluster.Crash(wipedNode);
        cluster.RunUntil(() => cluster.Leader is { } next && next != wipedNode, "another leader");
        cluster.Wipe(wipedNode);
        cluster.Restart(wipedNode);
        cluster.RunUntil(() => wipedNode.CanVote, "accepted by a leader that its configuration file does not list");
        cluster.RunUntilConverged();
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_cluster_serves_again_after_two_leaders_fail_during_a_promotion(ulong seed)
    {
        var cluster = new SimulatedCluster(3, seed);
        var first = cluster.RunUntilLeader();
        var learner = cluster.Add();
        ShouldSucceed(cluster, cluster.AttachLearners(first, learner));
        cluster.Join(learner);
        cluster.RunUntil(() => learner.CanVote, "the learner has joined");
        ShouldSucceed(cluster, cluster.Put(first, "a", "1"));
        cluster.RunUntilConverged();

        // Only the first leader has the promotion, and only the learner gets an entry from the second leader.
        cluster.Isolate(first);
        cluster.Promote(first, learner);
        cluster.Drop<AppendEntries>(message => message.To != learner.Name);
        cluster.RunUntil(() => learner.Core.Log.LastTerm > first.Term, "the learner has the newest log");
        first.Core.Membership.IsJoint.ShouldBeTrue();
        cluster.Crash(cluster.Leader!);
        cluster.Heal();

        cluster.RunUntil(() => learner.Role == ActorQuorum.Role.Leader, "the learner ends the deadlock");
        cluster.RunUntil(() => cluster.Leader is { } leader && leader != learner, "a voter takes over");
        ShouldSucceed(cluster, cluster.Put(learner, "b", "2"));
        cluster.Voters.ShouldBe(["n1", "n2", "n3"]);
        ShouldSucceed(cluster, cluster.Promote(first, learner));
        cluster.RunUntilConverged();
        learner.Content.Keys.Order(StringComparer.Ordinal).ShouldBe(["a", "b"]);
    }

    private static void ShouldSucceed(SimulatedCluster cluster, SimulatedRequest request)
    {
        cluster.RunUntilEnded(request);
        request.Error.ShouldBeNull(request.Message);
    }
}
