using ActorQuorum.Etcd;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.Tests.Cluster;

/// <summary>Simulates memory errors that corrupt a member's state.</summary>
public sealed class DamagedStateTests
{
    private static readonly TimeSpan s_interval = TimeSpan.FromSeconds(20);

    private SimulatedCluster _cluster = Start(3);

    [Theory]
    [Trait("Length", "medium")]
    [InlineData(false)]
    [InlineData(true)]
    public void A_member_with_a_flipped_bit_is_repaired_from_the_healthy_members(bool isLeader)
    {
        Fill();
        var damaged = _cluster.Nodes.First(node => node == _cluster.Leader == isLeader);
        _cluster.FlipBit(damaged, "k7");
        damaged.Content["k7"].ShouldNotBe("value");

        _cluster.RunUntil(() => _cluster.Coverage.Repairs == 1, "the damage is detected", 2 * s_interval.TotalSeconds);
        _cluster.RunFor(s_interval);
        _cluster.RunUntilConverged();
        foreach (var node in _cluster.Nodes)
        {
            node.Content["k7"].ShouldBe("value");
            node.Alarms.ShouldBeEmpty();
            node.CanVote.ShouldBeTrue();
        }

        _cluster.RunFor(5 * s_interval);
        _cluster.Coverage.Repairs.ShouldBe(1);
    }

    [Fact]
    public void Restarts_of_the_leaders_do_not_postpone_the_check()
    {
        Fill();
        var damaged = _cluster.Nodes.First(node => node != _cluster.Leader);
        _cluster.FlipBit(damaged, "k7");

        for (var round = 0; round < 12 && _cluster.Coverage.Repairs == 0; round++)
        {
            foreach (var node in _cluster.Nodes.Where(node => node != damaged)) _cluster.Crash(node, CrashMode.ProcessOnly);
            foreach (var node in _cluster.Nodes.Where(node => node != damaged)) _cluster.Restart(node);
            _cluster.RunFor(s_interval / 8);

            // The damaged member never restarts, so it must not keep the leadership either.
            if (damaged == _cluster.Leader) _cluster.HandOver(damaged);
            _cluster.RunFor(s_interval / 8);
        }

        _cluster.Coverage.Repairs.ShouldBe(1);
    }

    [Fact]
    public void A_damaged_leader_does_not_send_its_state()
    {
        _cluster = Start(5);
        Fill();
        _cluster.FlipBit(_cluster.Leader!, "k7");
        _cluster.FlipBit(_cluster.Nodes.Where(node => node != _cluster.Leader).MinBy(node => node.Id)!, "k8");
        _cluster.RunUntil(() => _cluster.Coverage.Repairs == 2, "both are repaired", 3 * s_interval.TotalSeconds);
        _cluster.RunFor(s_interval);
        _cluster.RunUntilConverged();
        foreach (var node in _cluster.Nodes)
        {
            node.Content["k7"].ShouldBe("value");
            node.Content["k8"].ShouldBe("value");
            node.Alarms.ShouldBeEmpty();
        }

        _cluster.Coverage.Repairs.ShouldBe(2);
    }

    [Fact]
    public void The_cluster_serves_clients_while_a_member_is_repaired()
    {
        Fill();
        _cluster.FlipBit(_cluster.Nodes.First(node => node != _cluster.Leader), "k7");
        for (var i = 0; i < 60; i++)
        {
            _cluster.RunToCompletion(_cluster.Put(_cluster.Leader!, "other", $"{i}")).ShouldBeNull();
            _cluster.RunFor(TimeSpan.FromSeconds(1));
        }

        _cluster.Coverage.Repairs.ShouldBe(1);
    }

    [Fact]
    public void A_member_keeps_its_state_if_another_voter_has_crashed_since_the_check()
    {
        _cluster = Start(5);
        Fill();
        SimulatedNode[] followers = [.. _cluster.Nodes.Where(node => node != _cluster.Leader)];
        var (damaged, dead, hasAnswered) = (followers[0], followers[1], false);
        _cluster.FlipBit(damaged, "k7");
        _cluster.Delay(message =>
        {
            if (message.Kind != nameof(DigestReply) || message.From != damaged.Name) return TimeSpan.Zero;
            hasAnswered = true;
            return TimeSpan.FromSeconds(1);
        });
        _cluster.RunUntil(() => hasAnswered, "the damaged member answers late", 2 * s_interval.TotalSeconds);
        _cluster.RunFor(TimeSpan.FromSeconds(0.1));
        _cluster.Crash(dead);
        _cluster.RunFor(2 * s_interval);
        _cluster.Leader!.Alarms.ShouldBe([new ActiveAlarm(AlarmType.Corrupt, damaged.Id.Value)]);
        _cluster.Coverage.Repairs.ShouldBe(0);

        _cluster.Restart(dead);
        _cluster.RunUntil(() => _cluster.Coverage.Repairs == 1, "the damaged member is repaired", 2 * s_interval.TotalSeconds);
    }

    [Fact]
    public void Without_a_majority_the_cluster_stops_serving_and_repairs_no_member()
    {
        Fill();
        _cluster.FlipBit(_cluster.Nodes[0], "k1");
        _cluster.FlipBit(_cluster.Nodes[1], "k2");
        _cluster.RunFor(2 * s_interval);
        foreach (var node in _cluster.Nodes) node.Alarms.ShouldBe([new ActiveAlarm(AlarmType.Corrupt, 0)]);
        _cluster.Coverage.Repairs.ShouldBe(0);
        var put = _cluster.Put(_cluster.Leader!, "k1", "value");
        _cluster.RunToCompletion(put).ShouldBeNull();
        put.Result!.Error.ShouldBe("etcdserver: corrupt cluster");

        // Deletes are still allowed. Deleting the damaged keys and compacting makes the states equal again.
        _cluster.RunToCompletion(_cluster.Delete(_cluster.Leader!, "k1")).ShouldBeNull();
        _cluster.RunToCompletion(_cluster.Delete(_cluster.Leader!, "k2")).ShouldBeNull();
        _cluster.RunToCompletion(_cluster.Compact(_cluster.Leader!, _cluster.Leader!.Revision)).ShouldBeNull();
        _cluster.RunFor(2 * s_interval);
        foreach (var node in _cluster.Nodes) node.Alarms.ShouldBeEmpty();
    }

    [Fact]
    public void A_corruption_alarm_is_cleared_when_one_of_two_disagreeing_members_is_removed()
    {
        _cluster = Start(2);
        Fill();
        _cluster.FlipBit(_cluster.Nodes[0], "k1");
        _cluster.RunFor(2 * s_interval);
        _cluster.Leader!.Alarms.ShouldBe([new ActiveAlarm(AlarmType.Corrupt, 0)]);

        var removal = _cluster.Detach(_cluster.Leader!, _cluster.Nodes.First(node => node != _cluster.Leader));
        _cluster.RunUntilEnded(removal);
        removal.Error.ShouldBeNull();
        _cluster.RunFor(s_interval);
        _cluster.Leader!.Alarms.ShouldBeEmpty();
    }

    [Fact]
    public void A_new_leader_soon_checks_again_while_there_is_an_alarm()
    {
        Fill();
        _cluster.FlipBit(_cluster.Nodes[0], "k1");
        _cluster.FlipBit(_cluster.Nodes[1], "k2");
        _cluster.RunFor(2 * s_interval);
        _cluster.RunToCompletion(_cluster.Delete(_cluster.Leader!, "k1")).ShouldBeNull();
        _cluster.RunToCompletion(_cluster.Delete(_cluster.Leader!, "k2")).ShouldBeNull();
        _cluster.RunToCompletion(_cluster.Compact(_cluster.Leader!, _cluster.Leader!.Revision)).ShouldBeNull();
        var former = _cluster.Leader;
        _cluster.HandOver(former!);
        _cluster.RunUntil(() => _cluster.Leader is { } leader && leader != former, "another node becomes leader");
        _cluster.RunFor(s_interval / 4);
        foreach (var node in _cluster.Nodes) node.Alarms.ShouldBeEmpty();
    }

    [Fact]
    [Trait("Length", "medium")]
    public void Healthy_members_agree_while_clients_write_and_compact()
    {
        _cluster.RunUntilLeader();
        for (var i = 0; i < 600; i++)
        {
            _cluster.RunToCompletion(_cluster.Put(_cluster.Leader!, $"k{i % 7}", $"{i}"));
            if (i % 50 == 0) _cluster.RunToCompletion(_cluster.Compact(_cluster.Leader!, _cluster.Leader!.Revision - 10));
            _cluster.RunFor(TimeSpan.FromSeconds(0.2));
        }

        _cluster.Coverage.Repairs.ShouldBe(0);
        foreach (var node in _cluster.Nodes) node.Alarms.ShouldBeEmpty();
    }

    private static SimulatedCluster Start(int nodes) =>
        new(nodes, seed: 23, node => node with { Log = node.Log with { CheckInterval = s_interval } });

    private void Fill()
    {
        _cluster.RunUntilLeader();
        for (var i = 0; i < 10; i++) _cluster.RunToCompletion(_cluster.Put(_cluster.Leader!, $"k{i}", "value")).ShouldBeNull();
        _cluster.RunUntilConverged();
    }
}
