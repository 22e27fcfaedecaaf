using ActorQuorum.BackgroundTasks.Members;
using ActorQuorum.Platform;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Tests.Actors.Routing;

namespace ActorQuorum.Tests.BackgroundTasks;

/// <summary>A node can collect the status of the other members even without a leader.</summary>
public sealed class SurveyTests
{
    private readonly NodeFixture _node = new();
    private readonly List<ClusterStatusPoll> _answers = [];

    private static PeerSummary Summary { get; } = new() { Version = "1.2.3" };

    [Fact]
    public void A_survey_ends_when_all_members_have_answered()
    {
        _node.Tell(new PollMemberStatus(_answers.Add));
        var (to, request) = _node.Peers.Take().ShouldHaveSingleItem();
        to.ShouldBe(NodeFixture.Other);
        _answers.ShouldBeEmpty();
        _node.Tell(new FromPeer(NodeFixture.Other, new SummaryReply(((SummaryRequest)request).Number, Summary)));
        _answers.ShouldHaveSingleItem().Members.Select(member => member.Summary?.Version).ShouldBe([ProductVersion.Text, "1.2.3"]);
    }

    [Fact]
    public void A_survey_does_not_wait_for_a_member_that_cannot_be_reached()
    {
        _node.Peers.IsUp = false;
        _node.Tell(new PollMemberStatus(_answers.Add));
        _answers.ShouldHaveSingleItem().Members[1].ShouldSatisfyAllConditions(
            other => other.IsConnected.ShouldBeFalse(), other => other.Summary.ShouldBeNull());
    }

    [Fact]
    public void Only_a_survey_that_the_leader_has_answered_knows_the_commit_index()
    {
        _node.Tell(new PollMemberStatus(_answers.Add));
        _node.Advance(TimeSpan.FromSeconds(1));
        _node.Peers.Take();
        _node.Tell(new PollMemberStatus(_answers.Add));
        var request = (SummaryRequest)_node.Peers.Take().ShouldHaveSingleItem().Message;
        _node.Tell(new FromPeer(NodeFixture.Other, new SummaryReply(request.Number, Summary with { CommitIndex = 70 })));

        _answers.Select(survey => survey.FindCommitIndex(leader: NodeFixture.Other)).ShouldBe([null, 70]);
    }

    [Fact]
    public void A_survey_waits_only_briefly_for_an_unresponsive_member()
    {
        _node.Tell(new PollMemberStatus(_answers.Add));
        _node.Advance(TimeSpan.FromMilliseconds(100));
        _answers.ShouldBeEmpty();
        _node.Advance(TimeSpan.FromMilliseconds(200));
        _answers.ShouldHaveSingleItem().Members[1].ShouldSatisfyAllConditions(
            other => other.IsConnected.ShouldBeTrue(), other => other.Summary.ShouldBeNull());
    }

    [Fact]
    public void A_member_reports_its_status_without_a_leader()
    {
        _node.Tell(new FromPeer(NodeFixture.Other, new SummaryRequest(7)));
        var reply = _node.Peers.Sent.ShouldHaveSingleItem().ShouldBeOfType<SummaryReply>();
        (reply.Number, reply.Summary.Leader).ShouldBe((7, MemberId.None));
    }
}
