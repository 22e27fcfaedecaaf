using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Replicas;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Tests.BackgroundTasks;

/// <summary>Tests a member's reports about its cluster, and how it drains.</summary>
public sealed class QuorumProblemTests
{
    private readonly SimulatedCluster _cluster = new(3, seed: 1);
    private readonly SimulatedNode _leader;
    private readonly SimulatedNode[] _followers;

    public QuorumProblemTests()
    {
        _leader = _cluster.RunUntilLeader();
        _followers = [.. _cluster.Nodes.Where(node => node != _leader)];
        Pass(6);
    }

    [Fact]
    public void A_missing_member_is_named_until_it_returns()
    {
        _leader.Actors!.View.SpareVoters.ShouldBe(1);
        _cluster.Crash(_followers[0]);
        Pass(1);

        Kinds(_leader).ShouldBe([ProblemKind.MemberUnreachable, ProblemKind.NoSpareVoter]);
        Find(_leader, ProblemKind.MemberUnreachable).Description.ShouldContain(_followers[0].Identity.Self.PeerAddress);
        _leader.Actors.View.SpareVoters.ShouldBe(0);

        _cluster.Restart(_followers[0]);
        Pass(7);
        _cluster.Nodes.SelectMany(Kinds).ShouldBeEmpty();
    }

    [Fact]
    public void A_lost_quorum_is_reported_after_five_seconds_and_recovery_only_after_a_long_outage()
    {
        foreach (var follower in _followers) _cluster.Crash(follower);
        Pass(4);
        Kinds(_leader).ShouldNotContain(ProblemKind.NoQuorum);

        Pass(3);
        Find(_leader, ProblemKind.NoQuorum).Description.ShouldMatch("2 of 3 members are needed, but n. .*, n. .* cannot be reached");
        Pass(14 * 60);
        Find(_leader, ProblemKind.NoQuorum).Remedy.ShouldNotContain("recovery");
        Pass(60);
        Find(_leader, ProblemKind.NoQuorum).Remedy.ShouldContain("can lose acknowledged writes");
    }

    [Fact]
    public void A_member_that_was_removed_while_it_was_down_withdraws()
    {
        _cluster.Crash(_followers[0]);
        _cluster.RunUntilEnded(_cluster.Detach(_leader, _followers[0]));
        Pass(10);

        _cluster.Restart(_followers[0]);
        Pass(7);

        Kinds(_followers[0]).ShouldBe([ProblemKind.Removed]);
        Kinds(_leader).ShouldBeEmpty();
    }

    [Fact]
    public void A_member_returns_to_service_when_the_others_are_no_fit_majority()
    {
        Fill(_followers[0]);
        Kinds(_followers[0]).ShouldContain(ProblemKind.Withdrawn);
        _leader.Actors!.View.SpareVoters.ShouldBe(0);
        Run(_cluster.Put(_leader, "key", "1")).Error.ShouldBeNull();

        Fill(_followers[1]);

        _cluster.Nodes.ShouldAllBe(node => node.Actors!.View.Status.GetProblem() == null);
        Run(_cluster.Put(_leader, "key", "2")).Error.ShouldBe(QuorumError.NoSpace);
        Run(_cluster.Delete(_followers[0], "key")).Error.ShouldBeNull();
    }

    [Fact]
    public void A_member_that_is_behind_stays_drained_until_no_other_member_can_serve()
    {
        _followers[0].Machine.HangDisk(TimeSpan.FromMinutes(5), isOnlyLog: true);
        Run(_cluster.Put(_leader, "key", "1"));
        _cluster.RunUntil(() => Kinds(_followers[0]).Contains(ProblemKind.Withdrawn), "the hung member is drained");

        Fill(_followers[1]);

        Kinds(_followers[0]).ShouldContain(ProblemKind.Withdrawn);
        Kinds(_followers[1]).ShouldNotContain(ProblemKind.Withdrawn);

        _cluster.Crash(_leader);
        _cluster.Crash(_followers[1]);
        Pass(6);

        Kinds(_followers[0]).ShouldNotContain(ProblemKind.Withdrawn);
    }

    [Fact]
    public void A_member_that_gets_heartbeats_but_no_data_is_drained_until_it_has_caught_up()
    {
        _cluster.Drop<TestKit.Events.AppendEntries>(append => append.To == _followers[0].Name);
        Run(_cluster.Put(_leader, "key", "1"));
        Pass(14);
        Drained().ShouldBeEmpty();

        Pass(6);
        Drained().ShouldBe([_followers[0]]);

        _cluster.Heal();
        Pass(5);
        Drained().ShouldBeEmpty();
    }

    [Fact]
    public void A_member_without_a_leader_is_drained_if_another_member_has_one()
    {
        _cluster.CutOneWay(_leader, _followers[0]);
        _cluster.CutOneWay(_followers[0], _leader);
        Pass(12);
        Drained().ShouldBe([_followers[0]]);

        _cluster.Heal();
        Pass(5);
        Drained().ShouldBeEmpty();
    }

    [Fact]
    public void No_member_is_drained_if_none_has_a_leader()
    {
        _cluster.Drop<TestKit.Events.RequestVote>();
        _cluster.Crash(_leader);
        Pass(25);

        _followers.ShouldAllBe(node => Kinds(node).Contains(ProblemKind.NoLeader));
        Drained().ShouldBeEmpty();
    }

    [Fact]
    [Trait("Length", "medium")]
    public void A_late_member_becomes_a_voter_under_another_leader_although_its_companion_never_starts()
    {
        SimulatedNode[] added = [_cluster.Add(), _cluster.Add()];
        _cluster.RunUntilEnded(
            _cluster.RequestMembershipChange(_leader, new AttachMembers(SimulatedCluster.ToNewcomers(added), AttachMembers.Forever)));
        _cluster.HandOver(_leader);
        Pass(11 * 60);

        _cluster.Join(added[0]);
        Pass(5);

        _cluster.Voters.ShouldBe(["n1", "n2", "n3", "n4"]);
    }

    private static IEnumerable<ProblemKind> Kinds(SimulatedNode node) => node.Actors!.Replica.Problems.All.Select(problem => problem.Kind);

    private static NodeProblem Find(SimulatedNode node, ProblemKind kind) => node.Actors!.Replica.Problems.Find(kind).ShouldNotBeNull();

    private List<SimulatedNode> Drained() => [.. _cluster.Nodes.Where(node => node.IsRunning && node.Actors!.View.DrainReason is not null)];

    private void Fill(SimulatedNode node)
    {
        _cluster.FillDisk(node, node.Options.Log.ReserveBytes / 2);
        Run(_cluster.Delete(_leader, "measured"));
        Pass(4);
    }

    private SimulatedRequest Run(SimulatedRequest request)
    {
        _cluster.RunUntilEnded(request);
        return request;
    }

    private void Pass(int seconds) => _cluster.RunFor(TimeSpan.FromSeconds(seconds));
}
