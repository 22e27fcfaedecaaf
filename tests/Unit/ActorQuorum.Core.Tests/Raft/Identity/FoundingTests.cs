using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;

namespace ActorQuorum.Core.Tests.Raft.Identity;

/// <summary>
/// The first start of a cluster (docs/internals/protocols.md, "Bootstrapping a cluster"). A member does not vote until it knows the
/// incarnation of every initial member.
/// </summary>
[Trait("Row", "RN-5")]
public sealed class FoundingTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(5)]
    public void A_new_cluster_is_founded_and_elects_a_leader(int members)
    {
        var cluster = CoreCluster.Fresh(members);
        cluster.RunUntil(() => cluster.Nodes.Any(n => n.Role == Role.Leader));
        cluster.Run(CoreCluster.Heartbeat * 2);
        cluster.Nodes.ShouldAllBe(n => n.Core.CanVote && n.State.Proven && n.CommitIndex == 1);
        foreach (var node in cluster.Nodes) node.State.Founding.ShouldBe(CoreCluster.View(members));
        Membership.Decode(cluster[1].Core.Log[1].Payload.Span).Voters.AsSpan()
            .SequenceEqual(CoreCluster.View(members).AsSpan()).ShouldBeTrue();
    }

    [Fact]
    public void There_is_no_election_while_a_founder_is_missing()
    {
        var cluster = CoreCluster.Fresh(3);
        cluster[3].IsUp = false;
        cluster.Run(TimeSpan.FromSeconds(5));
        cluster.Nodes.ShouldAllBe(n => !n.Core.CanVote && n.Role == Role.Follower && n.Term == 0);
        cluster[1].Receive(cluster[1].Peer(2).AsksVote(1));
        cluster[1].Sync();
        cluster.Sent<RequestVoteReply>().ShouldHaveSingleItem().IsGranted.ShouldBeFalse();
        cluster[3].IsUp = true;
        cluster.RunUntil(() => cluster.Nodes.Any(n => n.Role == Role.Leader));
    }

    [Fact]
    public void A_view_is_sent_after_it_is_durable()
    {
        var cluster = CoreCluster.Fresh(3);
        var node = cluster[1];
        node.Receive(node.Peer(2).Introduces(FoundingPhase.Gathering), node.Peer(3).Introduces(FoundingPhase.Gathering));
        node.Cluster.Advance(CoreCluster.Heartbeat, node);
        cluster.Sent<Introduction>(i => i.Phase != FoundingPhase.Gathering).ShouldBeEmpty();
        node.Sync();
        cluster.Sent<Introduction>(i => i.Phase == FoundingPhase.Prepared).ShouldNotBeEmpty();
        node.State.Founding.Length.ShouldBe(3);
        node.State.Proven.ShouldBeFalse();
    }

    [Fact]
    public void A_node_can_vote_once_all_founders_have_prepared_the_same_view()
    {
        var cluster = CoreCluster.Fresh(3);
        var node = cluster[1];
        var view = CoreCluster.View(3).ToArray();
        node.Receive(node.Peer(2).Introduces(FoundingPhase.Prepared, view), node.Peer(3).Introduces(FoundingPhase.Gathering));
        node.Sync();
        node.Core.CanVote.ShouldBeFalse();
        node.Receive(node.Peer(3).Introduces(FoundingPhase.Prepared, [view[0], view[1], new(CoreCluster.Id(3), 2999)]));
        node.Core.CanVote.ShouldBeFalse("member 3 prepared a different view");
        node.Receive(node.Peer(3).Introduces(FoundingPhase.Prepared, view));
        node.Core.CanVote.ShouldBeTrue();
    }

    [Fact]
    public void A_founder_that_loses_its_disk_before_the_founding_takes_part_with_the_new_one()
    {
        var cluster = CoreCluster.Fresh(3);
        cluster[3].IsUp = false;
        cluster.Run(TimeSpan.FromSeconds(1));
        cluster[2].Wipe();
        cluster[3].IsUp = true;
        cluster.RunUntil(() => cluster.Nodes.Any(n => n.Role == Role.Leader));
        cluster.Run(CoreCluster.Heartbeat * 2);
        cluster.Nodes.ShouldAllBe(n => n.State.Founding[1].Incarnation == CoreCluster.GetIncarnation(2) + 1);
    }

    [Fact]
    public void Late_messages_from_a_lost_data_directory_are_ignored()
    {
        var node = CoreCluster.Fresh(3)[1];
        var view = CoreCluster.View(3).ToArray();
        var wiped = node.Peer(3) with { Incarnation = 3001 };
        node.Receive(wiped.Introduces(FoundingPhase.Gathering));
        node.Receive(node.Peer(2).Introduces(FoundingPhase.Prepared, view));
        node.Receive(node.Peer(3).Introduces(FoundingPhase.Prepared, view));
        node.Sync();
        node.Core.CanVote.ShouldBeFalse();
        node.State.Founding[2].Incarnation.ShouldBe(3001ul);
    }

    [Fact]
    public void A_prepared_view_survives_a_restart()
    {
        var node = CoreCluster.Fresh(3)[1];
        var wiped = node.Peer(3) with { Incarnation = 3001 };
        node.Receive(wiped.Introduces(FoundingPhase.Gathering), node.Peer(2).Introduces(FoundingPhase.Gathering));
        node.Sync();
        node = node.Restart();
        var view = CoreCluster.View(3).ToArray();
        node.Receive(node.Peer(2).Introduces(FoundingPhase.Prepared, view), node.Peer(3).Introduces(FoundingPhase.Prepared, view));
        node.Sync();
        node.Core.CanVote.ShouldBeFalse();
        node.State.Founding[2].Incarnation.ShouldBe(3001ul);
    }

    [Fact]
    public void A_founder_that_missed_the_end_of_the_founding_learns_it_from_the_others()
    {
        var cluster = CoreCluster.Fresh(3);
        cluster.RunUntil(() => cluster.Nodes.All(n => !n.State.Founding.IsEmpty));
        var late = cluster[3];
        cluster.Isolate(late);
        if (late.Core.CanVote) late = cluster.Replace(late, new(late.State with { Proven = false }, []), late.Options.Incarnation);
        cluster.Run(TimeSpan.FromSeconds(1));
        late.Core.CanVote.ShouldBeFalse();
        cluster.Reconnect(late);
        cluster.Run(TimeSpan.FromSeconds(1));
        late.Core.CanVote.ShouldBeTrue();
        cluster.Nodes.Count(n => n.Role == Role.Leader).ShouldBe(1);
    }

    [Fact]
    public void A_founded_cluster_restarts_without_founding_again()
    {
        var cluster = CoreCluster.Fresh(3);
        cluster.RunUntil(() => cluster.Nodes.Any(n => n.CommitIndex > 0));
        foreach (var node in cluster.Nodes.ToList()) node.Restart();
        cluster.Drop();
        cluster[3].IsUp = false;
        cluster.Nodes.ShouldAllBe(n => n.Core.CanVote);
        cluster.RunUntil(() => cluster.Nodes.Any(n => n.Role == Role.Leader));
    }
}
