using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;

namespace ActorQuorum.Core.Tests.Raft.Identity;

/// <summary>A member that lost its disk has lost its votes and acknowledgements too (docs/internals/protocols.md, "Identity").</summary>
[Trait("Row", "RN-5")]
public sealed class IdentityTests
{
    [Fact]
    public void A_member_with_a_new_disk_can_vote_once_the_others_commit_its_binding()
    {
        var cluster = CoreCluster.Of(3);
        var leader = cluster.Elect(1);
        leader.Propose(1);
        cluster.Settle();
        var wiped = cluster[3].Wipe();
        wiped.Core.CanVote.ShouldBeFalse();
        cluster.Run(TimeSpan.FromSeconds(1));
        wiped.Core.CanVote.ShouldBeTrue();
        wiped.State.Proven.ShouldBeTrue();
        leader.Core.Membership.GetIncarnation(wiped.Id).ShouldBe(wiped.Options.Incarnation);
        Logs.Text(wiped.Entries).ShouldBe(Logs.Text(leader.Entries));
        leader.Term.ShouldBe(1);
    }

    [Fact]
    public void A_member_with_a_new_disk_counts_again_once_it_can_vote()
    {
        var cluster = CoreCluster.Of(3);
        var leader = cluster.Elect(1);
        cluster[3].Wipe();
        cluster.Run(TimeSpan.FromSeconds(1));
        cluster[2].IsUp = false;
        leader.Propose(1);
        cluster.Settle();
        leader.CommitIndex.ShouldBe(leader.Core.Log.LastIndex);
        leader.IsUp = false;
        cluster[2].IsUp = true;
        cluster.RunUntil(() => cluster.Nodes.Any(n => n.IsUp && n.Role == Role.Leader));
    }

    [Fact]
    public void A_member_with_a_new_disk_cannot_vote_without_a_quorum_of_the_others()
    {
        var cluster = CoreCluster.Of(3);
        cluster.Elect(1);
        cluster[2].IsUp = false;
        var wiped = cluster[3].Wipe();
        cluster.Run(TimeSpan.FromSeconds(3));
        wiped.Core.CanVote.ShouldBeFalse();
        cluster.Nodes.ShouldAllBe(n => n.Role != Role.Leader || !n.IsUp);
        cluster[2].IsUp = true;
        cluster.Run(TimeSpan.FromSeconds(3));
        wiped.Core.CanVote.ShouldBeTrue();
    }

    [Fact]
    public void An_unproven_member_grants_neither_votes_nor_pre_votes()
    {
        foreach (var isPreVote in new[] { true, false })
        {
            var node = Unproven(3);
            node.Receive(node.Peer(2).AsksVote(7, 9, 6, isPreVote));
            node.Sync();
            node.Peer(2).Take<RequestVoteReply>().IsGranted.ShouldBeFalse();
        }
    }

    [Fact]
    public void An_unproven_member_never_starts_an_election()
    {
        var node = Unproven(3);
        node.Cluster.Advance(TimeSpan.FromSeconds(3), node);
        node.Receive(node.Peer(2).Beats(1));
        node.Receive(node.Peer(2).HandsOver(1));
        node.Role.ShouldBe(Role.Follower);
    }

    [Fact]
    public void Every_reply_reports_whether_the_member_can_vote()
    {
        var node = Unproven(3);
        node.Receive(node.Peer(2).Beats(1));
        node.Receive(node.Peer(2).Appends(1, 0, 0, [1]));
        node.Sync();
        var answers = node.Peer(2).Take();
        answers.OfType<HeartbeatReply>().ShouldHaveSingleItem().CanVote.ShouldBeFalse();
        answers.OfType<AppendEntriesReply>().ShouldHaveSingleItem().CanVote.ShouldBeFalse();
    }

    [Fact]
    public void Acknowledgements_from_an_unproven_member_do_not_count()
    {
        var node = CoreCluster.Of(3)[1];
        Candidates.MakeLeader(node);
        node.Receive(node.Peer(2).Acknowledges(1, 1, canVote: false));
        node.CommitIndex.ShouldBe(0);
        node.Receive(node.Peer(2).Confirms(1, 1, canVote: true));
        node.CommitIndex.ShouldBe(1, "its acknowledgements count once it can vote");
    }

    [Fact]
    public void Acknowledgements_from_an_unknown_data_directory_do_not_count()
    {
        var node = CoreCluster.Of(3)[1];
        Candidates.MakeLeader(node);
        node.Receive((node.Peer(2) with { Incarnation = 2001 }).Acknowledges(1, 1));
        node.CommitIndex.ShouldBe(0);
        node.Receive((node.Peer(3) with { Incarnation = 2999 }).Acknowledges(1, 1));
        node.CommitIndex.ShouldBe(0);
    }

    [Fact]
    public void Votes_from_an_unknown_data_directory_do_not_count()
    {
        foreach (var isPreVote in new[] { true, false })
        {
            var node = CoreCluster.Of(3)[1];
            if (isPreVote) Candidates.MakePreCandidate(node);
            else Candidates.MakeCandidate(node);
            node.Sync();
            var role = node.Role;
            node.Receive((node.Peer(2) with { Incarnation = 2001 }).Votes(node.Term, isPreVote: isPreVote));
            node.Receive((node.Peer(3) with { Incarnation = 2999 }).Votes(node.Term, isPreVote: isPreVote));
            node.Role.ShouldBe(role);
        }
    }

    [Fact]
    public void Entries_in_a_lost_data_directory_do_not_count_for_the_new_one()
    {
        var node = CoreCluster.Of(3)[1];
        Candidates.MakeSettledLeader(node);
        node.Propose(1, 2);
        var follower = node.Core.Followers[0];
        node.Receive(node.Peer(2).Acknowledges(1, 3));
        follower.MatchIndex.ShouldBe(3);
        node.Cluster.Drop();
        node.Receive((node.Peer(2) with { Incarnation = 2001 }).Confirms(1, 1, canVote: false));
        follower.MatchIndex.ShouldBe(0);
        follower.ConfirmedRound.ShouldBe(1);
        follower.IsProbing.ShouldBeTrue();
        node.Receive(node.Peer(2).Acknowledges(1, 3));
        follower.MatchIndex.ShouldBe(0, "a late message from the lost data directory is ignored");
    }

    [Fact]
    public void Acknowledgements_from_a_lost_data_directory_do_not_count_after_its_replacement()
    {
        var node = CoreCluster.Of(3)[1];
        Candidates.MakeSettledLeader(node);
        node.Receive((node.Peer(2) with { Incarnation = 2001 }).Introduces(FoundingPhase.Gathering));
        node.Core.Membership.GetIncarnation(CoreCluster.Id(2)).ShouldBe(2001ul);
        node.Sync();
        node.Receive(node.Peer(2).Acknowledges(1, 2));
        node.CommitIndex.ShouldBe(1);
        node.Receive(node.Peer(3).Acknowledges(1, 2));
        node.CommitIndex.ShouldBe(2);
    }

    [Fact]
    public void New_data_directories_are_accepted_one_at_a_time()
    {
        var node = CoreCluster.Of(5)[1];
        Candidates.MakeSettledLeader(node);
        node.Receive((node.Peer(2) with { Incarnation = 2001 }).Introduces(FoundingPhase.Gathering));
        node.Receive((node.Peer(2) with { Incarnation = 2001 }).Introduces(FoundingPhase.Gathering));
        node.Receive((node.Peer(3) with { Incarnation = 3001 }).Introduces(FoundingPhase.Gathering));
        node.Core.Log.LastIndex.ShouldBe(2);
        node.Sync();
        node.Receive(node.Peer(4).Acknowledges(1, 2));
        node.Receive(node.Peer(5).Acknowledges(1, 2));
        node.CommitIndex.ShouldBe(2);
        node.Receive(node.Peer(2).Introduces(FoundingPhase.Gathering));
        node.Core.Log.LastIndex.ShouldBe(2, "the older directory is not bound again");
        node.Receive((node.Peer(3) with { Incarnation = 3001 }).Introduces(FoundingPhase.Gathering));
        node.Core.Log.LastIndex.ShouldBe(3);
    }

    [Fact]
    public void A_member_can_vote_once_its_data_directory_is_in_a_committed_and_durable_entry()
    {
        var node = Unproven(3);
        var binding = Binding(node, 1);
        node.Receive(binding);
        node.Sync();
        node.Core.CanVote.ShouldBeFalse("not known to be committed");
        node.Receive(binding with { CommitIndex = 1 });
        node.Core.CanVote.ShouldBeTrue();

        node = Unproven(3);
        node.Receive(Binding(node, 1) with { CommitIndex = 1 });
        node.Core.CanVote.ShouldBeFalse("not durable");
        node.Sync();
        node.Core.CanVote.ShouldBeTrue();
    }

    [Fact]
    public void A_binding_for_another_data_directory_does_not_let_a_member_vote()
    {
        var node = Unproven(3);
        node.Receive(Binding(node, 1, incarnation: 1000) with { CommitIndex = 1 });
        node.Sync();
        node.Core.CanVote.ShouldBeFalse();
    }

    [Fact]
    public void A_member_that_regains_its_vote_assumes_that_it_voted_for_the_current_leader()
    {
        var node = Unproven(3);
        node.Receive(Binding(node, 4) with { CommitIndex = 1 });
        node.Sync();
        node.Core.Vote.ShouldBe(CoreCluster.Id(2));
        node.Cluster.Drop();
        node.Cluster.Now += CoreCluster.Timeout * 3;
        node.Receive(node.Peer(3).AsksVote(4, 9, 4));
        node.Sync();
        node.Peer(3).Take<RequestVoteReply>().IsGranted.ShouldBeFalse();
    }

    [Fact]
    public void A_view_that_never_founded_a_cluster_is_not_passed_on()
    {
        // The member stored a list of initial members with its new data directory, then learned that the cluster was bootstrapped with its
        // old directory.
        var founders = new Membership(CoreCluster.View(3));
        var prepared = founders.Bind(CoreCluster.Id(1), 1001).Bind(CoreCluster.Id(3), 3001).Voters;
        var cluster = CoreCluster.Of(3);
        var node = cluster.Replace(cluster[1], new(HardState.Initial with { Founding = prepared }, []), 1001);
        node.Receive(node.Peer(2).Appends(1, 0, 0, [], commit: 2) with
        {
            Entries =
            [
                new(1, 1, EntryKind.Configuration, founders.Encode()),
                new(2, 1, EntryKind.Configuration, founders.Bind(node.Id, 1001).Encode()),
            ],
        });
        node.Sync();
        node.Core.CanVote.ShouldBeTrue();
        cluster.Drop();
        node.Receive((node.Peer(3) with { Incarnation = 3001 }).Introduces(FoundingPhase.Gathering));
        node.Sync();
        var introduction = cluster.Sent<Introduction>().ShouldHaveSingleItem();
        introduction.Phase.ShouldBe(FoundingPhase.Proven);
        introduction.View.ShouldBe(founders.Voters, "members in the prepared view would wrongly count as founders");
    }

    [Fact]
    public void A_founder_can_learn_of_the_founding_from_later_members()
    {
        var cluster = CoreCluster.Of(5);
        cluster.Elect(1);
        var late = cluster.Replace(
            cluster[5], new(HardState.Initial with { Founding = CoreCluster.View(5) }, []), CoreCluster.GetIncarnation(5));
        late.IsUp = false;
        cluster[2].Wipe();
        cluster.Run(TimeSpan.FromSeconds(1));
        cluster[3].Wipe();
        cluster.Run(TimeSpan.FromSeconds(1));
        cluster[2].Core.CanVote.ShouldBeTrue();
        cluster[3].Core.CanVote.ShouldBeTrue();
        cluster[1].IsUp = false;
        cluster[4].IsUp = false;
        late.IsUp = true;
        cluster.RunUntil(() => cluster.Nodes.Any(n => n.IsUp && n.Role == Role.Leader));
    }

    [Fact]
    public void A_member_that_is_not_a_founder_cannot_vote_before_the_cluster_has_accepted_it()
    {
        var node = Unproven(3);
        node.Receive(node.Peer(2).Introduces(FoundingPhase.Proven, [.. CoreCluster.View(3)]));
        node.Receive(
            node.Peer(2).Introduces(FoundingPhase.Prepared, [.. CoreCluster.View(3)]),
            node.Peer(3).Introduces(FoundingPhase.Gathering));
        node.Sync();
        node.Core.CanVote.ShouldBeFalse();
        node.State.Founding.ShouldBeEmpty("it does not take part in the founding");
    }

    [Fact]
    public void A_node_without_a_disk_is_accepted_after_each_restart()
    {
        var cluster = CoreCluster.Of(3);
        var leader = cluster.Elect(1);
        for (var restart = 0; restart < 3; restart++)
        {
            leader.Propose(restart);
            cluster[3].Wipe();
            cluster.Run(TimeSpan.FromSeconds(1));
            cluster[3].Core.CanVote.ShouldBeTrue();
        }

        leader.Role.ShouldBe(Role.Leader);
        Logs.Text(cluster[3].Applied).ShouldBe(Logs.Text(leader.Applied));
    }

    [Fact]
    public void A_leader_that_loses_its_disk_does_not_become_leader_with_an_empty_log()
    {
        var cluster = CoreCluster.Of(3);
        cluster.Elect(1).Propose(1);
        cluster.Run(CoreCluster.Heartbeat * 2);
        var wiped = cluster[1].Wipe();
        cluster.Run(TimeSpan.FromSeconds(3));
        wiped.Core.CanVote.ShouldBeTrue();
        wiped.Role.ShouldBe(Role.Follower);
        cluster.Nodes.ShouldAllBe(n => n.LogTerms[1] == 1);
    }

    [Fact]
    public void There_is_no_leader_after_a_majority_lost_its_disks()
    {
        var cluster = CoreCluster.Of(3);
        cluster.Elect(1).Propose(1);
        cluster.Settle();
        cluster[1].Wipe();
        cluster[2].Wipe();
        cluster.Run(TimeSpan.FromSeconds(5));
        cluster.Nodes.ShouldAllBe(n => n.Role != Role.Leader);
    }

    [Fact]
    public void A_binding_is_rolled_back_when_its_uncommitted_entry_is_truncated()
    {
        var node = CoreCluster.Of(3)[1];
        Candidates.MakeSettledLeader(node);
        node.Receive((node.Peer(3) with { Incarnation = 3001 }).Introduces(FoundingPhase.Gathering));
        node.Sync();
        node.Core.Membership.GetIncarnation(CoreCluster.Id(3)).ShouldBe(3001ul);
        node.Receive(node.Peer(2).Appends(2, 1, 1, [2]));
        node.Core.Membership.GetIncarnation(CoreCluster.Id(3)).ShouldBe(3000ul);
    }

    /// <summary>Returns member 1 after wiping its disk.</summary>
    private static CoreNode Unproven(int members) => CoreCluster.Of(members)[1].Wipe();

    private static AppendEntries Binding(CoreNode node, long term, ulong? incarnation = null)
    {
        var membership = new Membership(CoreCluster.View(3)).Bind(node.Id, incarnation ?? node.Options.Incarnation);
        return node.Peer(2).Appends(term, 0, 0, []) with { Entries = [new Entry(1, term, EntryKind.Configuration, membership.Encode())] };
    }
}
