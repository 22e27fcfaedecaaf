using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Etcd;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.TestKit.Cluster;
using Akka.Actor;

namespace ActorQuorum.Tests.Cluster;

/// <summary>The member n1 has the highest priority, but gets the leadership only once its problem has ended.</summary>
public sealed class PriorityHealthTests
{
    private readonly PriorityCluster _fixture = PriorityCluster.StartWithoutFirst(5, 1, 1);
    private readonly SimulatedCluster _cluster;
    private readonly SimulatedNode _preferred;
    private readonly SimulatedNode _leader;
    private readonly SimulatedNode _third;

    public PriorityHealthTests()
    {
        (_cluster, _preferred, _leader) = (_fixture.Cluster, _fixture["n1"], _fixture.Cluster.Leader!);
        _third = _fixture[_leader.Name == "n2" ? "n3" : "n2"];
        _cluster.Restart(_preferred);
    }

    [Fact]
    public void A_member_that_is_behind_waits()
    {
        _cluster.Drop(message => message is { To: "n1", Kind: "AppendEntries" });
        _fixture.RunWithWrites(_leader.Name, seconds: 1);
        ShouldWaitUntil(_cluster.Heal);
    }

    [Fact]
    public void A_member_that_keeps_disappearing_waits()
    {
        for (var i = 0; i < 4; i++)
        {
            _fixture.Run(2);
            _cluster.Isolate(_preferred);
            _fixture.Run(0.5);
            _cluster.Heal();
        }

        _fixture.Attempts.ShouldBe(0);
        _fixture.RunUntilLeads("n1", 4);
    }

    [Fact]
    public void A_member_with_a_hung_disk_waits()
    {
        _fixture.Run(0.5);
        _preferred.Machine.HangDisk(TimeSpan.FromSeconds(7), isOnlyLog: false);
        _cluster.Put(_leader, "key", "value");
        ShouldWaitUntil(() => _fixture.Run(1));
    }

    [Fact]
    public void A_member_with_a_full_disk_waits()
    {
        // Without the report there is no alarm, so only the member knows.
        _cluster.Drop(message => message.Kind == nameof(SpaceShortage));
        _cluster.FillDisk(_preferred, PriorityCluster.ReserveBytes / 2);
        _cluster.Put(_leader, "key", "value");
        ShouldWaitUntil(() => _cluster.FillDisk(_preferred, long.MaxValue));
    }

    [Fact]
    public void A_member_with_an_alarm_waits()
    {
        Change(AlarmRequest.Types.AlarmAction.Activate);
        ShouldWaitUntil(() => Change(AlarmRequest.Types.AlarmAction.Deactivate));

        void Change(AlarmRequest.Types.AlarmAction action)
        {
            var request = new AlarmRequest { Action = action, MemberID = _preferred.Id.Value, Alarm = AlarmType.Nospace };
            _leader.Actors!.Host.Election.Tell(new Propose(-1_000_000, Command.Encode(CommandKind.Alarm, request, Caller.Process)));
        }
    }

    [Fact]
    public void A_member_that_is_stopping_waits()
    {
        _fixture.Run(0.5);
        _preferred.Actors!.StopClock();
        ShouldWaitUntil(() =>
        {
            _cluster.Crash(_preferred);
            _cluster.Restart(_preferred);
        });
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_member_that_is_cut_off_from_another_voter_waits(bool isOutgoing)
    {
        _cluster.CutOneWay(isOutgoing ? _preferred : _third, isOutgoing ? _third : _preferred);
        ShouldWaitUntil(_cluster.Heal);
    }

    [Fact]
    public void A_voter_that_is_down_does_not_prevent_the_hand_over()
    {
        _fixture.Run(0.5);
        _cluster.Crash(_third);
        _fixture.RunUntilLeads("n1", 4);
        _fixture.NewLeaders.ShouldBe(["n1"]);
    }

    [Fact]
    public void A_learner_waits()
    {
        var fixture = new PriorityCluster(seed: 1, founders: 3, [1, 1, 1, 5]);
        var (leader, learner) = (fixture.Cluster.RunUntilLeader(), fixture.Cluster.Add());
        fixture.Cluster.RunUntilEnded(fixture.Cluster.AttachLearners(leader, learner));
        fixture.Cluster.Join(learner);
        fixture.Run(6);
        fixture.Attempts.ShouldBe(0);

        fixture.Cluster.Promote(leader, learner);
        fixture.RunUntilLeads("n4", 4);
    }

    [Fact]
    public void A_hand_over_waits_for_a_membership_change()
    {
        // Only the preferred member receives the change, so it stays ready while the change cannot be committed.
        var fixture = new PriorityCluster(seed: 1, founders: 5, [5, 1, 1, 1, 1, 1]);
        fixture.Cluster.Drop(message => message is { From: not "n2", Kind: "RequestVote" });
        fixture.RunUntilLeads("n2", 10);
        fixture.Cluster.Heal();
        fixture.Run(1);
        fixture.Cluster.Drop(message => message is { To: "n3" or "n4" or "n5", Kind: "AppendEntries" });
        var change = fixture.Cluster.AttachLearners(fixture["n2"], fixture.Cluster.Add());
        fixture.Run(3);
        fixture.Attempts.ShouldBe(0);

        fixture.Cluster.Heal();
        fixture.RunUntilLeads("n1", 2);
        (change.IsEnded, change.Error).ShouldBe((true, null));
    }

    private void ShouldWaitUntil(Action recover)
    {
        _fixture.Run(6);
        _fixture.Attempts.ShouldBe(0);
        recover();
        _fixture.RunUntilLeads("n1", 5);
        _fixture.NewLeaders.ShouldBe(["n1"]);
    }
}
