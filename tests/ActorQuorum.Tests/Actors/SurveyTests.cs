using System.Collections.Immutable;
using ActorQuorum.Actors;
using ActorQuorum.Actors.Surveys;
using ActorQuorum.Core.Raft;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Runtime;

namespace ActorQuorum.Tests.Actors;

/// <summary>A node can collect the status of the other members even without a leader.</summary>
[Trait("Issue", "17.1")]
public sealed class SurveyTests
{
    private readonly NodeRig _node = new();
    private readonly List<ClusterSurvey> _answers = [];

    private static NodeSummary Summary { get; } = new() { Version = "1.2.3" };

    [Fact]
    public void A_survey_ends_when_all_members_have_answered()
    {
        _node.Tell(new SurveyMembers(_answers.Add));
        var (to, request) = _node.Peers.Take().ShouldHaveSingleItem();
        to.ShouldBe(NodeRig.Other);
        _answers.ShouldBeEmpty();
        _node.Tell(new FromPeer(NodeRig.Other, new SummaryReply(((SummaryRequest)request).Number, Summary)));
        _answers.ShouldHaveSingleItem().Members.Select(member => member.Summary?.Version).ShouldBe([ProductVersion.Text, "1.2.3"]);
    }

    [Fact]
    public void A_survey_does_not_wait_for_a_member_that_cannot_be_reached()
    {
        _node.Peers.IsUp = false;
        _node.Tell(new SurveyMembers(_answers.Add));
        _answers.ShouldHaveSingleItem().Members[1].ShouldSatisfyAllConditions(
            other => other.IsConnected.ShouldBeFalse(), other => other.Summary.ShouldBeNull());
    }

    [Fact]
    public void A_survey_waits_only_briefly_for_an_unresponsive_member()
    {
        _node.Tell(new SurveyMembers(_answers.Add));
        _node.Advance(TimeSpan.FromMilliseconds(100));
        _answers.ShouldBeEmpty();
        _node.Advance(TimeSpan.FromMilliseconds(200));
        _answers.ShouldHaveSingleItem().Members[1].ShouldSatisfyAllConditions(
            other => other.IsConnected.ShouldBeTrue(), other => other.Summary.ShouldBeNull());
    }

    [Fact]
    public void A_member_reports_its_status_without_a_leader()
    {
        _node.Tell(new FromPeer(NodeRig.Other, new SummaryRequest(7)));
        var reply = _node.Peers.Sent.ShouldHaveSingleItem().ShouldBeOfType<SummaryReply>();
        (reply.Number, reply.Summary.Leader).ShouldBe((7, MemberId.None));
    }
}

[Trait("Issue", "17.1")]
public sealed class ElectionHistoryTests
{
    private static readonly MemberId s_self = new(1);
    private static readonly MemberId s_other = new(2);
    private static readonly TimeSpan s_second = TimeSpan.FromSeconds(1);
    private readonly ElectionHistory _history = new(s_self);

    [Fact]
    public void The_winner_knows_why_there_was_an_election()
    {
        Change(Role.Candidate, 5, MemberId.None, RoleCause.PreVotesWon, s_other, s_second);
        Change(Role.Leader, 5, s_self, RoleCause.VotesWon, MemberId.None, TimeSpan.Zero);
        _history.RecordsAt(s_second).ShouldBe([new(5, s_self, s_second, ElectionCause.LeaderSilent, s_other, s_second)]);
    }

    [Fact]
    public void Another_members_election_has_no_known_cause()
    {
        Change(Role.Candidate, 5, MemberId.None, RoleCause.PreVotesWon, MemberId.None, TimeSpan.Zero);
        Change(Role.Follower, 5, s_other, RoleCause.LeaderHeard, s_other, TimeSpan.Zero);
        _history.RecordsAt(TimeSpan.Zero).ShouldBe([new(5, s_other, TimeSpan.Zero, ElectionCause.Unknown, MemberId.None, TimeSpan.Zero)]);
    }

    [Fact]
    public void Only_the_latest_elections_are_kept()
    {
        for (var term = 1; term <= 100; term++) Change(Role.Follower, term, s_other, RoleCause.LeaderHeard, s_other, TimeSpan.Zero);
        _history.RecordsAt(TimeSpan.Zero).Select(election => election.Term)
            .ShouldBe(Enumerable.Range(0, ElectionHistory.Limit).Select(i => 100L - i));
    }

    private void Change(Role to, long term, MemberId leader, RoleCause cause, MemberId other, TimeSpan silence) =>
        _history.Add(new(Role.Follower, to, term, leader, cause, other, silence, ImmutableArray<MemberId>.Empty), TimeSpan.Zero);
}
