using ActorQuorum.Platform;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.Tests.Actors.Routing;

namespace ActorQuorum.Tests.BackgroundTasks;

public sealed class ProblemReportTests
{
    private static readonly TimeSpan s_second = TimeSpan.FromSeconds(1);

    private readonly NodeFixture _node = new();

    public ProblemReportTests()
    {
        _node.Turn(NodeFixture.Other);
        _node.Peers.Level = FeatureLevel.Current;
        _node.Node.ElectionStatus.Core = View.Core with { CanVote = true };
    }

    private ReplicaView View => _node.Node.View;

    [Fact]
    public void A_member_reports_unasked_only_while_it_has_problems_and_once_after_them()
    {
        TakeReports().ShouldBeEmpty();

        _node.Node.Problems.Set(new(ProblemKind.LostValues, "Lost.", "Restore."));
        TakeReports().ShouldHaveSingleItem().Problems.ShouldBe([new(NodeFixture.Self, "lost-values", "Lost.", "Restore.")]);
        TakeReports().ShouldHaveSingleItem();

        _node.Node.Problems.Clear(ProblemKind.LostValues);
        TakeReports().ShouldHaveSingleItem().Problems.ShouldBeEmpty();
        TakeReports().ShouldBeEmpty();
    }

    [Fact]
    public void The_problem_of_another_member_is_shown_until_that_member_withdraws_it_or_falls_silent()
    {
        MemberProblem problem = new(MemberId.None, "of-a-later-release", "Bad.", "Repair.");
        Receive(problem);
        View.Status.Problems.ShouldBe([problem with { Member = NodeFixture.Other }]);
        TakeReports().ShouldBeEmpty("a report is not passed on");
        Receive();
        View.Status.Problems.ShouldBeEmpty();

        Receive(problem);
        _node.Advance(5 * s_second);
        View.Status.Problems.ShouldNotBeEmpty();
        _node.Advance(s_second);
        View.Status.Problems.ShouldBeEmpty();
    }

    [Theory]
    [InlineData(900, 1000, null)]
    [InlineData(950, 0, "The store of n1 uses 95% of its memory quota. Delete keys, or raise storage.quota on all members.")]
    [InlineData(100, 110, "The store of n1 uses 90% of its disk quota. Delete keys, or raise storage.disk-quota on all members.")]
    public void A_store_above_nine_tenths_of_a_quota_is_a_warning(long sizeBytes, long diskQuotaBytes, string? text)
    {
        var empty = View.State;
        _node.Node.StorageStatus.State =
            empty with { SizeBytes = sizeBytes, QuotaBytes = 1000, DiskQuotaBytes = diskQuotaBytes > 0 ? diskQuotaBytes : 9999 };
        _node.Advance(s_second);
        View.Status.Problems.Where(problem => problem.IsWarning).Select(problem => problem.ToString()).SingleOrDefault().ShouldBe(text);

        _node.Node.StorageStatus.State = empty;
        _node.Advance(s_second);
        View.Status.Problems.ShouldBeEmpty();
    }

    [Fact]
    public void A_request_that_a_starting_leader_does_not_answer_names_that_start()
    {
        _node.Turn(NodeFixture.Other);
        var (_, reply) = _node.Ask(s_second);
        Receive(new MemberProblem(MemberId.None, "starting", "n2 is starting: 40%.", "Wait."));

        _node.Advance(2 * s_second);

        reply.Message.ShouldBe("n2 is starting: 40%. The command may or may not take effect: read the data before you retry.");
    }

    private void Receive(params MemberProblem[] problems) =>
        _node.Tell(new FromPeer(NodeFixture.Other, new SummaryReply(0, new() { Version = "1", Problems = [.. problems] })));

    private PeerSummary[] TakeReports()
    {
        _node.Advance(s_second);
        return [.. _node.Peers.Take().Select(sent => sent.Message).OfType<SummaryReply>().Select(reply => reply.Summary)];
    }
}
