using ActorQuorum.Etcd;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Tests.Cluster;

public sealed class SpaceAlarmTests
{
    private const int ReserveBytes = 1 << 20;
    private static readonly TimeSpan s_second = TimeSpan.FromSeconds(1);

    private readonly SimulatedCluster _cluster =
        new(3, seed: 22, node => node with { Log = node.Log with { ReserveBytes = ReserveBytes } });

    [Fact]
    public void Followers_with_full_disks_stop_puts_but_not_deletes_and_compactions()
    {
        var leader = _cluster.RunUntilLeader();
        for (var i = 0; i < 10; i++) Put($"k{i}").ShouldBeNull();
        var followers = _cluster.Nodes.Where(node => node != leader).ToArray();
        foreach (var follower in followers) _cluster.FillDisk(follower, ReserveBytes / 2);
        Put("the write that finds the disks nearly full");
        _cluster.RunFor(4 * s_second);

        Put("refused").ShouldBe(QuorumError.NoSpace);
        foreach (var node in _cluster.Nodes)
            node.Alarms.ShouldBe(followers.Select(follower => new ActiveAlarm(AlarmType.Nospace, follower.Id.Value)).Order());
        for (var i = 0; i < 5; i++) _cluster.RunToCompletion(_cluster.Delete(leader, $"k{i}")).ShouldBeNull();
        _cluster.RunToCompletion(_cluster.Compact(leader, leader.Revision)).ShouldBeNull();

        foreach (var follower in followers) _cluster.FillDisk(follower, long.MaxValue);
        _cluster.RunFor(10 * s_second);
        Put("accepted").ShouldBeNull();
        foreach (var node in _cluster.Nodes) node.Alarms.ShouldBeEmpty();
    }

    [Fact]
    public void The_alarm_of_a_crashed_member_does_not_keep_blocking_writes()
    {
        var leader = _cluster.RunUntilLeader();
        var follower = _cluster.Nodes.First(node => node != leader);
        foreach (var node in new[] { leader, follower }) _cluster.FillDisk(node, ReserveBytes / 2);
        Put("the write that finds the disks nearly full");
        _cluster.RunFor(4 * s_second);
        Put("refused").ShouldBe(QuorumError.NoSpace);
        _cluster.Crash(follower);
        _cluster.FillDisk(leader, long.MaxValue);
        _cluster.RunFor(10 * s_second);
        Put("accepted").ShouldBeNull();
    }

    [Fact]
    public void A_new_leader_keeps_an_alarm_while_its_cause_remains()
    {
        var leader = _cluster.RunUntilLeader();
        foreach (var node in _cluster.Nodes) _cluster.FillDisk(node, ReserveBytes / 2);
        Put("the write that finds the disks nearly full");
        _cluster.RunFor(2 * s_second);
        _cluster.Crash(leader);
        _cluster.RunUntilLeader();
        _cluster.Restart(leader);
        for (var i = 0; i < 20; i++)
        {
            Put("refused").ShouldBe(QuorumError.NoSpace);
            _cluster.RunFor(s_second);
        }
    }

    private QuorumError? Put(string key) => _cluster.RunToCompletion(_cluster.Put(_cluster.Leader!, key, "value"));
}
