using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Etcd;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.TestKit.Cluster;
using Akka.Actor;

namespace ActorQuorum.Tests.Cluster;

/// <summary>The member n1 has the highest priority, but gets the leadership only once its problem has ended.</summary>
public sealed class PriorityHealthTests
{
    private readonly PriorityCluster _rig = PriorityCluster.StartWithoutFirst(5, 1, 1);
    private readonly SimulatedCluster _cluster;
    private readonly SimulatedNode _preferred;
    private readonly SimulatedNode _leader;
    private readonly SimulatedNode _third;

    public PriorityHealthTests()
    {
        (_cluster, _preferred, _leader) = (_rig.Cluster, _rig["n1"], _rig.Cluster.Leader!);
        _third = _rig[_leader.Name == "n2" ? "n3" : "n2"];
        _cluster.Restart(_preferred);
    }

    [Fact]
    public void A_member_that_is_behind_waits()
    {
        _cluster.Drop(message => message is { To: "n1", Kind: "AppendEntries" });
        _rig.RunWithWrites(_leader.Name, seconds: 1);
        ShouldWaitUntil(_cluster.Heal);
    }

    [Fact]
    public void A_member_that_keeps_disappearing_waits()
    {
        for (var i = 0; i < 4; i++)
        {
            _rig.Run(2);
            _cluster.Isolate(_preferred);
            _rig.Run(0.5);
            _cluster.Heal();
        }

        _rig.Attempts.ShouldBe(0);
        _rig.RunUntilLeads("n1", 4);
    }

    [Fact]
    public void A_member_with_a_hung_disk_waits()
    {
        _rig.Run(0.5);
        _preferred.Machine.HangDisk(TimeSpan.FromSeconds(7), isOnlyLog: false);
        _cluster.Put(_leader, "key", "value");
        ShouldWaitUntil(() => _rig.Run(1));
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
            _leader.Actors!.Context.Election.Tell(new Propose(-1_000_000, Command.Encode(CommandKind.Alarm, request, Caller.Process)));
        }
    }

    [Fact]
    public void A_member_that_is_stopping_waits()
    {
        _rig.Run(0.5);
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
        _rig.Run(0.5);
        _cluster.Crash(_third);
        _rig.RunUntilLeads("n1", 4);
        _rig.NewLeaders.ShouldBe(["n1"]);
    }

    [Fact]
    public void A_learner_waits()
    {
        var rig = new PriorityCluster(seed: 1, founders: 3, [1, 1, 1, 5]);
        var (leader, learner) = (rig.Cluster.RunUntilLeader(), rig.Cluster.Add());
        rig.Cluster.RunUntilEnded(rig.Cluster.AttachLearners(leader, learner));
        rig.Cluster.Join(learner);
        rig.Run(6);
        rig.Attempts.ShouldBe(0);

        rig.Cluster.Promote(leader, learner);
        rig.RunUntilLeads("n4", 4);
    }

    [Fact]
    public void A_hand_over_waits_for_a_membership_change()
    {
        // Only the preferred member receives the change, so it stays ready while the change cannot be committed.
        var rig = new PriorityCluster(seed: 1, founders: 5, [5, 1, 1, 1, 1, 1]);
        rig.Cluster.Drop(message => message is { From: not "n2", Kind: "RequestVote" });
        rig.RunUntilLeads("n2", 10);
        rig.Cluster.Heal();
        rig.Run(1);
        rig.Cluster.Drop(message => message is { To: "n3" or "n4" or "n5", Kind: "AppendEntries" });
        var change = rig.Cluster.AttachLearners(rig["n2"], rig.Cluster.Add());
        rig.Run(3);
        rig.Attempts.ShouldBe(0);

        rig.Cluster.Heal();
        rig.RunUntilLeads("n1", 2);
        (change.IsEnded, change.Error).ShouldBe((true, null));
    }

    private void ShouldWaitUntil(Action recover)
    {
        _rig.Run(6);
        _rig.Attempts.ShouldBe(0);
        recover();
        _rig.RunUntilLeads("n1", 5);
        _rig.NewLeaders.ShouldBe(["n1"]);
    }
}
