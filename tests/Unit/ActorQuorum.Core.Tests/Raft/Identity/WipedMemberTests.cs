using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;
using static ActorQuorum.Core.Tests.Harness.Changes;

namespace ActorQuorum.Core.Tests.Raft.Identity;

/// <summary>
/// A member that lost its data directory must not vote or be counted twice (docs/internals/protocols.md, "Identity"). These tests cover
/// membership changes and log compaction. <see cref="IdentityTests"/> covers a fixed membership.
/// </summary>
[Trait("Row", "CO-3")]
[Trait("Row", "RN-5")]
public sealed class WipedMemberTests
{
    [Fact]
    public void A_new_member_that_loses_its_disk_is_accepted_again_before_its_promotion()
    {
        var cluster = CoreCluster.Of(3);
        var leader = cluster.Elect(1);
        leader.Change(7, Attach(4, 5));
        cluster.Join();
        cluster.Run(TimeSpan.FromSeconds(1));
        leader.Core.Membership.GetIncarnation(CoreCluster.Id(4)).ShouldBe(4000ul);
        var wiped = cluster[4].Wipe();
        cluster.Join();
        cluster.RunUntil(() => GetVoters(leader).Length == 5);
        leader.Core.Membership.GetIncarnation(wiped.Id).ShouldBe(4001ul, "the current data directory has the vote");
        wiped.Core.CanVote.ShouldBeTrue();
    }

    [Fact]
    public void A_learner_with_a_new_disk_is_promoted_after_the_cluster_has_accepted_the_disk()
    {
        var node = Candidates.SettledLeader(3);
        node.Change(7, Learn(4));
        Commit(node);
        var (lost, found) = (node.Peer(4) with { Incarnation = 4000 }, node.Peer(4) with { Incarnation = 4001 });
        node.Receive(lost.Introduces(FoundingPhase.Gathering));
        Commit(node);
        node.Receive(InSession(lost.Acknowledges(1, 3), 2));
        Beat(node);
        node.Receive(InSession(found.Confirms(1, 0, canVote: false), 2));
        node.Change(8, Promote(4));
        node.ChangesRefused.ShouldHaveSingleItem().Refusal.ShouldBe(MembershipRejection.LearnerNotReady);
        node.Receive(InSession(lost.Acknowledges(1, 3), 2));
        node.Change(9, Promote(4));
        node.ChangesRefused.Count.ShouldBe(2, "a late message from the lost data directory is ignored");
        node.Receive(found.Introduces(FoundingPhase.Gathering));
        Commit(node);
        node.Receive(InSession(found.Acknowledges(1, 4), 2));
        node.Change(10, Promote(4));
        node.Core.Membership.IsJoint.ShouldBeTrue();
    }

    [Fact]
    public void A_member_that_loses_its_disk_during_its_promotion_neither_votes_nor_counts()
    {
        var node = CoreCluster.From(4, n => new(
            new(1, MemberId.None, true, CoreCluster.View(3)), [CreateConfigEntry(1, 1, Joint([1, 2, 3], [1, 2, 3, 4]))]))[1];
        node.Cluster.AdvanceToDeadline(node);
        node.Receive((node.Peer(4) with { Incarnation = 4001 }).Votes(1, isPreVote: true), node.Peer(2).Votes(1, isPreVote: true));
        node.Role.ShouldBe(Role.PreCandidate, "members 1 and 2 are two of four");
        node.Receive(node.Peer(3).Votes(1, isPreVote: true));
        node.Sync();
        node.Receive((node.Peer(4) with { Incarnation = 4001 }).Votes(2), node.Peer(2).Votes(2));
        node.Role.ShouldBe(Role.Candidate);
        node.Receive(node.Peer(3).Votes(2));
        node.Role.ShouldBe(Role.Leader);
        node.Sync();
        node.Receive((node.Peer(4) with { Incarnation = 4001 }).Acknowledges(2, 2, canVote: false), node.Peer(2).Acknowledges(2, 2));
        node.CommitIndex.ShouldBe(0);
    }

    [Fact]
    public void A_voter_with_a_new_disk_is_accepted_after_joint_consensus_ends()
    {
        var cluster = CoreCluster.Of(5);
        var leader = cluster.Elect(1);
        cluster.Settle();
        var wiped = cluster[3].Wipe();
        leader.Change(7, Detach(5));
        leader.Core.Membership.IsJoint.ShouldBeTrue();
        wiped.Receive(wiped.Peer(2).AsksVote(9, 99, 9));
        wiped.Sync();
        cluster.Sent<RequestVoteReply>(r => r.From == wiped.Id).ShouldAllBe(r => !r.IsGranted);
        cluster.Drop(m => m is RequestVoteReply);
        cluster.RunUntil(() =>
            cluster.Nodes.Any(n => n.Role == Role.Leader && n.Core.Membership.GetIncarnation(wiped.Id) == 3001) && wiped.Core.CanVote);
        GetVoters(wiped).ShouldBe([1, 2, 3, 4]);
    }

    [Fact]
    public void No_new_disk_is_accepted_during_joint_consensus()
    {
        var node = Candidates.SettledLeader(5);
        Beat(node);
        node.Change(7, Detach(5));
        node.Receive((node.Peer(3) with { Incarnation = 3001 }).Introduces(FoundingPhase.Gathering));
        node.Core.Membership.GetIncarnation(CoreCluster.Id(3)).ShouldBe(3000ul, "one change at a time");
    }

    [Fact]
    public void A_founder_with_a_new_disk_is_not_a_founder_even_if_the_first_entry_is_compacted()
    {
        var cluster = Compacted(CoreCluster.Of(3, o => o with { TrailingEntries = 0 }));
        cluster.Nodes.ShouldAllBe(n => n.Core.Log.BaseIndex > 1);
        var wiped = cluster[3].Wipe();
        cluster.Isolate(cluster[1]);
        cluster.Run(TimeSpan.FromSeconds(2));
        wiped.Core.CanVote.ShouldBeFalse("there is no leader to bind its new incarnation");
        wiped.Core.IsReplaced.ShouldBeTrue("it knows the founders");
        cluster.Nodes.ShouldAllBe(n => n.Role != Role.Leader || n.Id == CoreCluster.Id(1));
        cluster.Reconnect(cluster[1]);
        cluster.Run(TimeSpan.FromSeconds(3));
        wiped.Core.CanVote.ShouldBeTrue();
    }

    [Fact]
    public void A_member_learns_the_founders_from_a_snapshot_and_passes_them_on()
    {
        var cluster = Compacted(CoreCluster.Of(3, o => o with { TrailingEntries = 0 }));
        var leader = cluster.Nodes.Single(n => n.Role == Role.Leader);
        var wiped = cluster[3].Wipe();
        cluster.Run(TimeSpan.FromSeconds(2));
        wiped.Snapshot.Index.ShouldBeGreaterThan(0);
        wiped.State.Founding.ShouldBe(CoreCluster.View(3));
        wiped.Core.CanVote.ShouldBeTrue();
        leader.Core.Membership.GetIncarnation(wiped.Id).ShouldBe(3001ul);
    }

    /// <summary>
    /// The snapshot covers the entry that accepted the member's new data directory. The member cannot know whether it already voted in
    /// this term before it lost its disk.
    /// </summary>
    [Fact]
    public void A_member_that_restarts_from_a_snapshot_with_its_binding_votes_only_for_the_leader_of_the_term()
    {
        var bound = new Membership(CoreCluster.View(3)).Bind(CoreCluster.Id(3), 3001);
        var cluster = CoreCluster.Of(3);
        var node = cluster.Replace(
            cluster[3], new(HardState.Initial with { Term = 5 }, []) { Snapshot = new(4, 5, bound, CoreCluster.View(3)) }, 3001);
        node.Turn();
        node.Sync();
        node.Receive(node.Peer(2).AsksVote(5, 9, 5));
        node.Sync();
        node.Peer(2).Take<RequestVoteReply>().IsGranted.ShouldBeFalse();
        node.Core.CanVote.ShouldBeFalse();
        node.Receive(node.Peer(1).Beats(5));
        node.Core.CanVote.ShouldBeTrue();
        node.Core.Vote.ShouldBe(CoreCluster.Id(1));
    }

    [Fact]
    public void A_learner_without_a_disk_is_accepted_after_each_restart()
    {
        var cluster = CoreCluster.Of(3);
        var leader = cluster.Elect(1);
        leader.Change(7, Learn(4));
        cluster.Join();
        for (var restart = 0; restart < 3; restart++)
        {
            cluster[4].Wipe().Core.CanVote.ShouldBeFalse();
            cluster.Run(TimeSpan.FromSeconds(1));
            cluster[4].Core.CanVote.ShouldBeTrue();
            leader.Core.Membership.GetIncarnation(CoreCluster.Id(4)).ShouldBe(cluster[4].Options.Incarnation);
        }
    }

    [Fact]
    public void A_removed_member_can_return_with_an_older_data_directory()
    {
        var cluster = CoreCluster.Of(4);
        var leader = cluster.Elect(1);
        var older = new DurableState(cluster[4].State, [.. cluster[4].Entries]);
        cluster[4].Wipe();
        cluster.Run(TimeSpan.FromSeconds(1));
        leader.Core.Membership.GetIncarnation(CoreCluster.Id(4)).ShouldBe(4001ul);
        leader.Change(7, Detach(4));
        cluster.Settle();
        cluster[4].IsUp = false;
        leader.Change(8, Learn(4));
        cluster.Settle();
        leader.Core.Membership.GetIncarnation(CoreCluster.Id(4)).ShouldBe(0ul);

        // The original data directory (4000) turns up again, and the node is treated like any other new member. Once the log binds
        // that directory, votes from its replacement (4001) no longer count.
        var found = cluster.Replace(cluster[4], older, 4000);
        cluster.Run(TimeSpan.FromSeconds(2));
        leader.Core.Membership.GetIncarnation(found.Id).ShouldBe(4000ul);
        GetLearners(leader).ShouldBe([4]);
        leader.Change(9, Promote(4));
        cluster.Settle();
        GetVoters(leader).ShouldBe([1, 2, 3, 4]);
        cluster[3].IsUp = cluster[4].IsUp = leader.IsUp = false;
        var candidate = cluster[2];
        cluster.AdvanceToDeadline(candidate);
        candidate.Receive(
            candidate.Peer(3).Votes(candidate.Term, isPreVote: true),
            (candidate.Peer(4) with { Incarnation = 4001 }).Votes(candidate.Term, isPreVote: true));
        candidate.Role.ShouldBe(Role.PreCandidate, "only two of four votes count");
    }

    [Fact]
    public void A_removed_member_can_return_with_the_same_data_directory()
    {
        var cluster = CoreCluster.Of(4);
        var leader = cluster.Elect(1);
        leader.Change(7, Detach(4));
        cluster.Settle();
        leader.Change(8, Attach(4));
        cluster.Run(TimeSpan.FromSeconds(2));
        GetVoters(leader).ShouldBe([1, 2, 3, 4]);
        leader.Core.Membership.GetIncarnation(CoreCluster.Id(4)).ShouldBe(4000ul);
    }

    /// <summary>etcd's API adds a member without a name. The member sends its name later.</summary>
    [Fact]
    public void A_removed_member_that_is_added_again_without_a_name_reports_its_name()
    {
        var cluster = CoreCluster.Of(3);
        var leader = cluster.Elect(1);
        Grow(cluster, leader, 1);
        leader.Change(7, Detach(4));
        cluster.Settle();
        leader.Change(8, new AddLearners([new(CoreCluster.Id(4), new("", "n4:7101", ""))]));
        cluster.Run(TimeSpan.FromSeconds(2));
        leader.Core.Membership.GetIncarnation(CoreCluster.Id(4)).ShouldBe(4000ul);
        leader.Core.Membership.Find(CoreCluster.Id(4))!.Contact.ShouldBe(CoreCluster.CreateNewcomer(4).Contact);
    }

    /// <summary>
    /// The wiped node's configuration file lists no other member, so the node immediately bootstraps a new cluster, although its original
    /// cluster has grown.
    /// </summary>
    [Fact]
    public void The_only_founder_of_a_cluster_cannot_vote_with_a_new_disk()
    {
        var cluster = CoreCluster.Fresh(1);
        cluster.RunUntil(() => cluster[1].Role == Role.Leader);
        Grow(cluster, cluster[1], 2);
        cluster[1].IsUp = false;
        cluster.RunUntil(() => cluster.Nodes.Any(n => n.IsUp && n.Role == Role.Leader));
        var leader = cluster.Nodes.Single(n => n.IsUp && n.Role == Role.Leader);
        leader.Propose(50);
        cluster.Run(TimeSpan.FromSeconds(1));
        var wiped = cluster[1].Wipe();
        wiped.Core.CanVote.ShouldBeTrue("it knows no other member");
        var before = leader.Core.Log.LastIndex;
        cluster.Settle();
        cluster.Advance(CoreCluster.Heartbeat * 2, leader);
        wiped.Core.IsFromOtherCluster(cluster.Sent<Heartbeat>(beat => beat.To == wiped.Id).Last()).ShouldBeTrue();
        cluster.Settle();
        wiped.Core.Log.LastIndex.ShouldBe(0, "it accepts no entries from the other cluster");
        leader.Core.Log.LastIndex.ShouldBe(before);
        leader.Core.Membership.GetIncarnation(wiped.Id).ShouldBe(1000ul);
        cluster.Nodes.Single(n => n.Id.Value > 1 && n != leader).IsUp = false;
        leader.Propose(51);
        cluster.Run(CoreCluster.Timeout / 2);
        leader.CommitIndex.ShouldBe(before);
    }

    [Fact]
    public void Founders_with_new_disks_do_not_found_a_second_cluster_while_the_first_one_runs()
    {
        var cluster = CoreCluster.Of(2);
        var leader = cluster.Elect(1);
        Grow(cluster, leader, 3);
        leader.Change(7, Detach(2));
        cluster.Settle();
        leader.IsUp = false;
        cluster.RunUntil(() => cluster.Nodes.Any(n => n.IsUp && n.Role == Role.Leader));
        var wiped = cluster[1].Wipe();
        cluster.RunUntil(() => !wiped.Core.Leader.IsNone);
        cluster[2].Wipe();
        cluster.Run(TimeSpan.FromSeconds(3));
        cluster.Nodes.Count(n => n.Role == Role.Leader).ShouldBe(1);
        cluster[2].Core.CanVote.ShouldBeFalse();
        wiped.Core.CanVote.ShouldBeTrue("accepted by the existing cluster");
        wiped.Core.Membership.Members.Length.ShouldBe(4);
    }

    [Fact]
    public void A_node_that_knows_a_leader_does_not_found_a_cluster()
    {
        var cluster = CoreCluster.Of(2);
        foreach (var hasHeard in new[] { false, true })
        {
            var wiped = cluster[1].Wipe();
            var view = new Voter[] { new(wiped.Id, wiped.Options.Incarnation), new(CoreCluster.Id(2), 2001) };
            if (hasHeard) wiped.Receive(wiped.Peer(3).Beats(7));
            var other = wiped.Peer(2) with { Incarnation = 2001 };
            wiped.Receive(other.Introduces(FoundingPhase.Gathering), other.Introduces(FoundingPhase.Prepared, view));
            wiped.Core.CanVote.ShouldBe(!hasHeard, "the remaining members of a lost cluster can found a new one");
        }
    }

    [Fact]
    public void Replies_from_another_session_are_ignored()
    {
        var node = Candidates.SettledLeader(3);
        node.Change(7, Learn(4));
        Commit(node);
        var member = node.Peer(4) with { Incarnation = 4000 };
        node.Receive(member.Introduces(FoundingPhase.Gathering));
        Commit(node);
        node.Receive(InSession(member.Acknowledges(1, 3), 2));
        node.Core.Followers.Single(f => f.Id == member.Id).MatchIndex.ShouldBe(3);
        node.Change(8, Detach(4));
        Commit(node);
        node.Change(9, Learn(4));
        Commit(node);
        var progress = node.Core.Followers.Single(f => f.Id == member.Id);
        progress.Session.ShouldBe(5);
        node.Receive(InSession(member.Acknowledges(1, 3), 2), InSession(member.Confirms(1, 1), 2));
        progress.MatchIndex.ShouldBe(0, "the reply was sent before the member was removed");
        progress.Incarnation.ShouldBe(0ul);
        node.Receive(InSession(member.Confirms(1, 1), 5));
        progress.Incarnation.ShouldBe(4000ul);
    }

    [Fact]
    public void Every_reply_from_a_follower_carries_the_session()
    {
        var node = CoreCluster.Of(3)[1];
        node.Receive(node.Peer(2).Beats(1) with { Session = 7 });
        node.Receive(node.Peer(2).Appends(1, 0, 0, [1]) with { Session = 7 });
        node.Sync();
        node.Receive(node.Peer(2).Appends(1, 9, 1, []) with { Session = 8 });
        var answers = node.Peer(2).Take();
        answers.OfType<HeartbeatReply>().ShouldHaveSingleItem().Session.ShouldBe(7);
        answers.OfType<AppendEntriesReply>().Select(a => a.Session).ShouldBe([7, 8]);
    }

    private static AppendEntriesReply InSession(AppendEntriesReply reply, long session) => reply with { Session = session };

    private static HeartbeatReply InSession(HeartbeatReply reply, long session) => reply with { Session = session };

    /// <summary>Makes all of the leader's entries durable on members 1, 2 and 3.</summary>
    private static void Commit(CoreNode node)
    {
        node.Sync();
        foreach (var number in new[] { 2, 3 }) node.Receive(node.Peer(number).Acknowledges(node.Term, node.Core.Log.LastIndex));
        node.CommitIndex.ShouldBe(node.Core.Log.LastIndex);
    }

    private static void Beat(CoreNode node)
    {
        foreach (var voter in node.Core.Membership.Voters)
            if (voter.Id != node.Id)
                node.Receive(node.Peer((int)voter.Id.Value).Confirms(node.Term, 0));
    }

    /// <summary>Elects a leader, writes something and compacts all logs.</summary>
    private static CoreCluster Compacted(CoreCluster cluster)
    {
        cluster.Elect(1).Propose(1, 2, 3);
        cluster.Run(TimeSpan.FromSeconds(1));
        foreach (var node in cluster.Nodes) node.TakeSnapshot();
        cluster.Settle();
        return cluster;
    }
}
