using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;
using static ActorQuorum.Core.Tests.Harness.Changes;

namespace ActorQuorum.Core.Tests.Raft.Elections;

/// <summary>
/// Dissertation §4.2.2: during a membership change, candidates may need the vote of a member whose own log lists it as a non-voter. If
/// that log is ahead of theirs, they cannot get the vote, so the member must campaign itself.
/// </summary>
[Trait("Row", "CO-3")]
[Trait("Kind", "gate")]
public sealed class NonVoterElectionTests
{
    private static readonly Membership s_three = Joint([], [1, 2, 3]);
    private static readonly Membership s_withLearner = s_three.With([new(CoreCluster.Id(4), CoreCluster.GetIncarnation(4))]);

    [Fact]
    public void A_member_outside_its_configuration_does_not_count_its_own_vote()
    {
        var cluster = Start([Config(1, Joint([1, 2], [2])), Config(2, Joint([], [2]))], [Config(1, Joint([1, 2], [2]))]);
        var removed = cluster[1];
        removed.Receive(removed.Peer(2).AsksPreVote(2, lastIndex: 1, lastTerm: 1));
        cluster.AdvanceToDeadline(removed);
        removed.Role.ShouldBe(Role.PreCandidate);
        ShouldRecover(cluster, nonVoter: 1, voters: [2]);
    }

    /// <summary>After its restart, member 4 knows of no commit, and is a voter in neither its first nor its last configuration.</summary>
    [Fact]
    public void A_member_that_was_added_and_removed_since_its_snapshot_completes_its_removal()
    {
        Entry[] log =
        [
            Config(1, s_withLearner), Config(2, Joint([1, 2, 3], [1, 2, 3, 4])), Config(3, Joint([], [1, 2, 3, 4])),
            Config(4, Joint([1, 2, 3, 4], [1, 2, 3])), Config(5, s_three),
        ];
        var cluster = Start(log[..^1], log[..^1], log, log);
        cluster[3].IsUp = false;
        ShouldRecover(cluster, nonVoter: 4, voters: [1, 2, 3]);
    }

    /// <summary>
    /// Member 1 began to promote the learner. Member 3 then won term 2, and stopped when only the learner had its first entry. Member 2
    /// now needs the vote of member 1, which needs the learner's.
    /// </summary>
    [Fact]
    public void A_learner_that_only_a_deposed_leader_has_promoted_ends_the_deadlock()
    {
        Entry[] newest = [Config(1, s_withLearner), Logs.CreateEntry(2, 2)];
        var cluster = Start([newest[0], Config(2, Joint([1, 2, 3], [1, 2, 3, 4]))], [newest[0]], newest, newest);
        cluster[3].IsUp = false;
        ShouldRecover(cluster, nonVoter: 4, voters: [1, 2, 3]);
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(2, false)]
    public void A_learner_campaigns_only_if_its_log_is_ahead_of_the_candidates(long candidateIndex, bool campaigns)
    {
        var learner = StartLearner();
        learner.Receive(learner.Peer(1).AsksPreVote(2, candidateIndex, lastTerm: 1));
        Campaigns(learner).ShouldBe(campaigns);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_request_that_a_leader_has_made_pointless_starts_no_campaign(bool isLeaderFirst)
    {
        var learner = StartLearner();
        RaftMessage[] messages = [learner.Peer(1).AsksPreVote(2, lastIndex: 1, lastTerm: 1), learner.Peer(2).Beats(2)];
        learner.Receive(isLeaderFirst ? [messages[1], messages[0]] : messages);
        Campaigns(learner).ShouldBeFalse();
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(2, false)]
    public void A_removed_member_campaigns_only_until_it_knows_that_its_removal_is_committed(long commitIndex, bool campaigns)
    {
        var removed = Start([], [], [], [Config(1, Joint([1, 2, 3, 4], [1, 2, 3])), Config(2, s_three)])[4];
        removed.Receive(removed.Peer(2).Appends(2, previousIndex: 2, previousTerm: 1, [], commitIndex));
        Campaigns(removed).ShouldBeFalse("nobody has asked for its vote");
        removed.Receive(removed.Peer(1).AsksPreVote(2, lastIndex: 1, lastTerm: 1));
        Campaigns(removed).ShouldBe(campaigns);
    }

    [Fact]
    public void A_learner_that_has_led_does_not_campaign_again_unasked()
    {
        var learner = StartLearner();
        learner.Receive(learner.Peer(1).AsksPreVote(2, lastIndex: 1, lastTerm: 1));
        learner.Cluster.AdvanceToDeadline(learner);
        learner.Receive(learner.Peer(1).Votes(2, isPreVote: true), learner.Peer(2).Votes(2, isPreVote: true));
        learner.Sync();
        learner.Receive(learner.Peer(1).Votes(3), learner.Peer(2).Votes(3));
        learner.Role.ShouldBe(Role.Leader);
        Campaigns(learner).ShouldBeFalse();
    }

    private static Entry Config(long index, Membership membership) => CreateConfigEntry(index, 1, membership);

    /// <summary>Starts one member for each log, in term 2. The first three members, at most, bootstrapped the cluster.</summary>
    private static CoreCluster Start(params Entry[][] logs) => CoreCluster.From(
        logs.Length, n => new(new(2, MemberId.None, true, CoreCluster.View(Math.Min(logs.Length, 3))), [.. logs[n - 1]]));

    private static CoreNode StartLearner() => Start([], [], [], [Config(1, s_withLearner), Logs.CreateEntry(2, 1)])[4];

    private static bool Campaigns(CoreNode node)
    {
        var known = node.RoleChanges.Count;
        node.Cluster.Advance(CoreCluster.Timeout * 5, node);
        return node.RoleChanges.Skip(known).Any(change => change.To == Role.PreCandidate);
    }

    private static void ShouldRecover(CoreCluster cluster, int nonVoter, int[] voters)
    {
        cluster.Run(TimeSpan.FromSeconds(3));
        var leader = cluster.Nodes.Where(node => node.Role == Role.Leader).ShouldHaveSingleItem();
        GetVoters(leader).ShouldBe(voters);
        leader.Core.Membership.IsVoter(leader.Id).ShouldBeTrue();
        leader.CommitIndex.ShouldBe(leader.Core.Log.LastIndex);
        cluster[nonVoter].RoleChanges.ShouldContain(change => change.Cause == RoleCause.Detached);
    }
}
