using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;
using static ActorQuorum.Core.Tests.Harness.Changes;

namespace ActorQuorum.Core.Tests.Raft.Members;

/// <summary>Raft §6: voters change through joint consensus, where a quorum needs a majority of both the old and the new voters.</summary>
[Trait("Row", "CO-3")]
public sealed class JointConsensusTests
{
    [Fact]
    public void Several_members_can_be_added_in_one_change()
    {
        var cluster = CoreCluster.Of(3);
        var leader = cluster.Elect(1);
        cluster.Join();
        cluster.Join();
        leader.Change(7, Attach(4, 5));
        cluster.RunUntil(() => GetVoters(leader).Length == 5 && leader.Configurations[^1].IsCommitted && !leader.Core.Membership.IsJoint);
        leader.ChangesDone.ShouldHaveSingleItem().RequestId.ShouldBe(7);
        leader.Term.ShouldBe(1);
        cluster.Run(TimeSpan.FromSeconds(1));
        cluster.Nodes.ShouldAllBe(n => GetVoters(n).SequenceEqual(new[] { 1, 2, 3, 4, 5 }) && n.Core.CanVote);
        leader.LogEntries.Count(e => e.Kind == EntryKind.Configuration && Membership.Decode(e.Payload.Span).IsJoint)
            .ShouldBe(1, "both members are promoted in one change");
    }

    [Fact]
    public void Several_members_can_be_removed_in_one_change()
    {
        var cluster = CoreCluster.Of(5);
        var leader = cluster.Elect(1);
        leader.Change(7, Detach(4, 5));
        cluster.Settle();
        GetVoters(leader).ShouldBe([1, 2, 3]);
        leader.ChangesDone.ShouldHaveSingleItem().Membership.Members.Length.ShouldBe(3);
        cluster[2].IsUp = false;
        leader.Propose(8);
        cluster.Settle();
        leader.CommitIndex.ShouldBe(leader.Core.Log.LastIndex, "two of three are enough");
    }

    [Fact]
    public void A_removal_is_complete_when_the_new_configuration_is_committed()
    {
        var node = CoreCluster.Of(3)[1];
        Candidates.MakeSettledLeader(node);
        Heartbeats(node, 2, 3);
        node.Change(7, Detach(3));
        node.Core.Membership.IsJoint.ShouldBeTrue("a configuration takes effect as soon as it is appended");
        GetOutgoing(node).ShouldBe([1, 2, 3]);
        GetVoters(node).ShouldBe([1, 2]);
        node.Sync();
        node.Receive(node.Peer(2).Acknowledges(1, 2));
        node.CommitIndex.ShouldBe(2);
        node.Core.Membership.IsJoint.ShouldBeFalse("C_new follows immediately");
        node.ChangesDone.ShouldBeEmpty();
        node.Sync();
        node.Receive(node.Peer(2).Acknowledges(1, 3));
        node.ChangesDone.ShouldHaveSingleItem().RequestId.ShouldBe(7);
    }

    [Theory]
    [InlineData(new[] { 4, 5 }, false)]
    [InlineData(new[] { 2, 3 }, false)]
    [InlineData(new[] { 2, 4 }, true)]
    public void During_joint_consensus_a_commit_needs_both_majorities(int[] holders, bool isCommitted)
    {
        var node = CreateLeader(Joint([1, 2, 3], [1, 4, 5]));
        node.Sync();
        foreach (var holder in holders) node.Receive(node.Peer(holder).Acknowledges(2, 2));
        (node.CommitIndex == 2).ShouldBe(isCommitted);
    }

    [Theory]
    [InlineData(new[] { 4, 5 }, false)]
    [InlineData(new[] { 2, 3 }, false)]
    [InlineData(new[] { 3, 5 }, true)]
    public void During_joint_consensus_a_candidate_needs_both_majorities(int[] voters, bool isElected)
    {
        foreach (var isPreVote in new[] { true, false })
        {
            var node = CreateNode(Joint([1, 2, 3], [1, 4, 5]), 1);
            MakeCandidate(node, isPreVote);
            foreach (var voter in voters) node.Receive(node.Peer(voter).Votes(node.Term, isPreVote: isPreVote));
            (node.Role == (isPreVote ? Role.Candidate : Role.Leader)).ShouldBe(isElected);
        }
    }

    [Theory]
    [InlineData(4, 5)]
    [InlineData(2, 3)]
    public void During_joint_consensus_a_candidate_with_only_one_majority_loses(int one, int other)
    {
        var node = CreateNode(Joint([1, 2, 3], [1, 4, 5]), 1);
        MakeCandidate(node, isPreVote: false);
        node.Receive(node.Peer(one).Votes(2, isGranted: false));
        node.Role.ShouldBe(Role.Candidate);
        node.Receive(node.Peer(other).Votes(2, isGranted: false));
        node.Role.ShouldBe(Role.Follower);
    }

    [Theory]
    [InlineData(new[] { 4 }, false)]
    [InlineData(new[] { 2, 3 }, false)]
    [InlineData(new[] { 2, 5 }, true)]
    public void During_joint_consensus_a_read_is_confirmed_by_both_majorities(int[] voters, bool isConfirmed)
    {
        var node = SettledJointLeader();
        node.Read(9);
        foreach (var voter in voters) node.Receive(node.Peer(voter).Confirms(2, node.Cluster.Sent<Heartbeat>().Max(h => h.Round)));
        (node.Reads.Count == 1).ShouldBe(isConfirmed);
    }

    [Theory]
    [InlineData(new[] { 4 }, false)]
    [InlineData(new[] { 2, 3 }, false)]
    [InlineData(new[] { 2, 5 }, true)]
    public void During_joint_consensus_a_leader_steps_down_unless_both_majorities_respond(int[] responders, bool stays)
    {
        var node = SettledJointLeader();
        for (var beat = 0; beat < 20; beat++)
        {
            node.Cluster.Advance(CoreCluster.Heartbeat, node);
            if (node.Role != Role.Leader) break;
            Heartbeats(node, responders);
        }

        (node.Role == Role.Leader).ShouldBe(stays);
    }

    [Fact]
    public void A_leader_elected_during_joint_consensus_completes_the_change()
    {
        var node = CreateLeader(Joint([1, 2, 3], [1, 4, 5]));
        node.Core.Log.LastIndex.ShouldBe(2, "only the no-op has been appended");
        node.Core.Membership.IsJoint.ShouldBeTrue();
        node.Sync();
        node.Receive(node.Peer(2).Acknowledges(2, 2), node.Peer(4).Acknowledges(2, 2));
        node.Core.Log.LastIndex.ShouldBe(3);
        node.Core.Membership.IsJoint.ShouldBeFalse();
        GetVoters(node).ShouldBe([1, 4, 5]);
    }

    [Fact]
    public void A_change_that_is_truncated_is_rolled_back()
    {
        var node = CoreCluster.Of(3)[1];
        Candidates.MakeSettledLeader(node);
        Heartbeats(node, 2, 3);
        node.Change(7, Detach(3));
        node.Core.Membership.IsJoint.ShouldBeTrue();
        node.Sync();
        node.Receive(node.Peer(2).Appends(2, 1, 1, [2]));
        node.Core.Membership.IsJoint.ShouldBeFalse();
        GetVoters(node).ShouldBe([1, 2, 3]);
        var refused = node.ChangesRefused.ShouldHaveSingleItem();
        refused.Refusal.ShouldBe(MembershipRejection.OutcomeUnknown);
        node.Configurations[^1].Latest.ShouldBe(node.Core.Membership);
    }

    [Fact]
    public void A_new_leader_refuses_changes_before_it_has_committed_an_entry()
    {
        var node = CoreCluster.Of(3)[1];
        Candidates.MakeLeader(node);
        Heartbeats(node, 2, 3);
        node.Change(7, Detach(3));
        node.Change(8, Learn(4));
        node.ChangesRefused.Select(r => r.Refusal).ShouldBe([MembershipRejection.NotReady, MembershipRejection.NotReady]);
        node.Receive(node.Peer(2).Acknowledges(1, 1));
        Heartbeats(node, 2, 3);
        node.Change(9, Detach(3));
        node.Core.Membership.IsJoint.ShouldBeTrue();
    }

    [Fact]
    public void A_change_waits_for_one_that_no_caller_of_this_leader_has_asked_for()
    {
        var node = CoreCluster.Of(3)[1];
        Candidates.MakeSettledLeader(node);
        Heartbeats(node, 2, 3);
        node.Change(7, Learn(4));
        Commit(node, 2);
        node.Receive(node.Peer(4).Introduces(FoundingPhase.Gathering));
        node.Change(8, Learn(5));
        node.ChangesRefused.ShouldHaveSingleItem().Refusal.ShouldBe(MembershipRejection.NotReady);
    }

    [Fact]
    public void A_second_change_is_refused_during_the_first()
    {
        var node = CoreCluster.Of(3)[1];
        Candidates.MakeSettledLeader(node);
        Heartbeats(node, 2, 3);
        node.Change(7, Detach(3));
        node.Change(8, Learn(4));
        Commit(node, 2);
        node.Change(9, Learn(4));
        node.ChangesRefused.Select(r => r.Refusal).ShouldBe([MembershipRejection.ChangeInProgress, MembershipRejection.ChangeInProgress]);
        Commit(node, 2);
        node.Change(10, Learn(4));
        node.ChangesRefused.Count.ShouldBe(2);
        GetLearners(node).ShouldBe([4]);
    }

    [Fact]
    public void A_follower_refuses_changes()
    {
        var node = CoreCluster.Of(3)[1];
        node.Receive(node.Peer(2).Beats(1));
        node.Change(7, Learn(4));
        node.ChangesRefused.ShouldHaveSingleItem().Refusal.ShouldBe(MembershipRejection.NotLeader);
    }

    [Fact]
    public void Voters_are_not_removed_unless_a_majority_of_the_remaining_voters_responds()
    {
        var cluster = CoreCluster.Of(3);
        var leader = cluster.Elect(1);
        cluster[2].IsUp = false;
        cluster.Run(TimeSpan.FromSeconds(1));
        leader.Change(7, Detach(3));
        leader.ChangesRefused.ShouldHaveSingleItem().Refusal.ShouldBe(MembershipRejection.NoMajority);
        GetVoters(leader).ShouldBe([1, 2, 3]);
        leader.Change(8, Detach(2));
        cluster.Settle();
        GetVoters(leader).ShouldBe([1, 3]);
    }

    [Fact]
    public void A_new_leader_delays_a_removal_until_the_others_have_answered()
    {
        var node = CoreCluster.Of(3)[1];
        Candidates.MakeLeader(node);
        node.Receive(node.Peer(2).Acknowledges(1, 1));
        node.Change(7, Detach(2));
        node.ChangesRefused.ShouldHaveSingleItem().Refusal.ShouldBe(MembershipRejection.NotReady);
        for (var beat = 0; beat < 8; beat++)
        {
            node.Cluster.Advance(CoreCluster.Heartbeat, node);
            Heartbeats(node, 2);
        }

        node.Change(8, Detach(2));
        node.ChangesRefused[^1].Refusal.ShouldBe(MembershipRejection.NoMajority);
        Heartbeats(node, 3);
        node.Change(9, Detach(2));
        node.Core.Membership.IsJoint.ShouldBeTrue();
    }

    [Fact]
    public void A_leader_that_was_paused_defers_a_removal_until_it_has_heard_from_the_others()
    {
        var node = CoreCluster.Of(3)[1];
        Candidates.MakeSettledLeader(node);
        node.Cluster.Now += TimeSpan.FromSeconds(10);
        node.Change(7, Detach(3));
        node.Tick();
        node.Change(8, Detach(3));
        node.ChangesRefused.Select(refused => refused.Refusal).ShouldBe([MembershipRejection.NotReady, MembershipRejection.NotReady]);
        Heartbeats(node, 2);
        node.Change(9, Detach(3));
        node.Core.Membership.IsJoint.ShouldBeTrue();
    }

    [Theory]
    [MemberData(nameof(BadChanges))]
    public void An_invalid_change_is_refused(string change, string refusal)
    {
        var cluster = CoreCluster.Of(3);
        var leader = cluster.Elect(1);
        leader.Change(1, Learn(4));
        cluster.Settle();
        var last = leader.Core.Log.LastIndex;
        leader.Change(7, CreateBadChange(change));
        var refused = leader.ChangesRefused.ShouldHaveSingleItem();
        refused.Refusal.ToString().ShouldBe(refusal);
        refused.Text.ShouldNotBeEmpty();
        leader.Core.Log.LastIndex.ShouldBe(last);
    }

    public static TheoryData<string, string> BadChanges => new()
    {
        { "add a voter", "AlreadyMember" },
        { "add a learner", "AlreadyMember" },
        { "add a member twice", "AlreadyMember" },
        { "add an address twice", "AlreadyMember" },
        { "add no members", "NoSuchMember" },
        { "add too many", "TooMany" },
        { "add a long name", "Malformed" },
        { "add number zero", "Malformed" },
        { "remove a non-member", "NoSuchMember" },
        { "remove no members", "NoSuchMember" },
        { "remove all voters", "LastVoter" },
        { "promote a non-member", "NoSuchMember" },
        { "promote a voter", "NotLearner" },
        { "promote a lagging learner", "LearnerNotReady" },
        { "update a non-member", "NoSuchMember" },
        { "update to another member's address", "AlreadyMember" },
    };

    [Fact]
    public void The_name_and_addresses_of_a_member_can_be_changed()
    {
        var cluster = CoreCluster.Of(3);
        var leader = cluster.Elect(1);
        leader.Change(7, new UpdateContact(CoreCluster.Id(2), new("two", "two:1", "")));
        leader.Change(8, new UpdateContact(CoreCluster.Id(2), new("", "two:2", "two:3")));
        cluster.Settle();
        leader.Change(9, new UpdateContact(CoreCluster.Id(2), new("", "two:2", "two:3")));
        cluster.Run(TimeSpan.FromSeconds(1));
        cluster.Nodes.ShouldAllBe(n => n.Core.Membership.Find(CoreCluster.Id(2))!.Contact == new MemberContact("two", "two:2", "two:3"));
    }

    private static MembershipChange CreateBadChange(string change) => change switch
    {
        "add a voter" => Attach(5, 2),
        "add a learner" => Learn(4),
        "add a member twice" => Attach(5, 5),
        "add an address twice" => new AddLearners([new(CoreCluster.Id(5), CoreCluster.CreateNewcomer(4).Contact)]),
        "add no members" => Attach(),
        "add too many" => Learn([.. Enumerable.Range(10, Membership.MaxMembers)]),
        "add a long name" => new AddLearners([new(CoreCluster.Id(5), new(new string('n', 256), "", ""))]),
        "add number zero" => Learn(0),
        "remove a non-member" => Detach(3, 5),
        "remove no members" => Detach(),
        "remove all voters" => Detach(1, 2, 3),
        "promote a non-member" => Promote(5),
        "promote a voter" => Promote(2),
        "promote a lagging learner" => Promote(4),
        "update a non-member" => new UpdateContact(CoreCluster.Id(5), new("x", "", "")),
        _ => new UpdateContact(CoreCluster.Id(2), CoreCluster.CreateNewcomer(4).Contact),
    };

    /// <summary>Creates member 1 of five, with a single configuration entry in its log.</summary>
    private static CoreNode CreateNode(Membership membership, long term)
    {
        var cluster = CoreCluster.From(
            5, n => new(new(term, MemberId.None, true, CoreCluster.View(3)), [CreateConfigEntry(1, term, membership)]));
        return cluster[1];
    }

    private static void MakeCandidate(CoreNode node, bool isPreVote)
    {
        node.Cluster.AdvanceToDeadline(node);
        node.Role.ShouldBe(Role.PreCandidate);
        if (isPreVote) return;
        node.Receive(node.Peer(2).Votes(node.Term, isPreVote: true), node.Peer(4).Votes(node.Term, isPreVote: true));
        node.Sync();
        node.Role.ShouldBe(Role.Candidate);
    }

    /// <summary>A leader of term 2. Its log has a configuration of term 1, followed by the first entry of its own term.</summary>
    private static CoreNode CreateLeader(Membership membership)
    {
        var node = CreateNode(membership, 1);
        MakeCandidate(node, isPreVote: false);
        node.Receive(node.Peer(2).Votes(2), node.Peer(4).Votes(2));
        node.Role.ShouldBe(Role.Leader);
        node.Cluster.Drop();
        return node;
    }

    /// <summary>A leader of five voters that is removing two of them. The new configuration has members 1, 4 and 5.</summary>
    private static CoreNode SettledJointLeader()
    {
        var cluster = CoreCluster.From(
            5, n => new(new(1, MemberId.None, true, CoreCluster.View(5)), [CreateConfigEntry(1, 1, new(CoreCluster.View(5)))]));
        var node = cluster[1];
        cluster.AdvanceToDeadline(node);
        foreach (var number in new[] { 2, 3 }) node.Receive(node.Peer(number).Votes(1, isPreVote: true));
        node.Sync();
        foreach (var number in new[] { 2, 3 }) node.Receive(node.Peer(number).Votes(2));
        node.Sync();
        foreach (var number in new[] { 2, 3, 4, 5 }) node.Receive(node.Peer(number).Acknowledges(2, 2));
        node.CommitIndex.ShouldBe(2);
        node.Change(1, Detach(2, 3));
        node.Core.Membership.IsJoint.ShouldBeTrue();
        node.Cluster.Drop();
        return node;
    }

    private static void Heartbeats(CoreNode node, params int[] numbers)
    {
        foreach (var number in numbers) node.Receive(node.Peer(number).Confirms(node.Term, 0));
    }

    /// <summary>Makes all of the leader's entries durable on its own disk and on one peer.</summary>
    private static void Commit(CoreNode node, int peer)
    {
        node.Sync();
        node.Receive(node.Peer(peer).Acknowledges(node.Term, node.Core.Log.LastIndex));
    }
}
