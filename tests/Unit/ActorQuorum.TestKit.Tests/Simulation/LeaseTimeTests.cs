using ActorQuorum.Commands;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.TestKit.Tests.Simulation;

public sealed class LeaseTimeTests
{
    private const long Lease = 7;
    private const long TtlSeconds = 60;

    [Theory]
    [InlineData(1.5, false)]
    [InlineData(10, false)]
    [InlineData(10, true)]
    [Trait("Length", "long")]
    public void A_lease_expires_although_leaders_change_more_often_than_its_TTL(double termSeconds, bool restartsAll)
    {
        var cluster = StartWithLease();
        var grantedAt = cluster.Now;
        while (cluster.RunUntilLeader().Leases.Count > 0)
        {
            (cluster.Now - grantedAt).TotalSeconds.ShouldBeLessThan(2 * TtlSeconds);
            if (restartsAll) RestartAll(cluster);
            else cluster.HandOver(cluster.Leader!);
            cluster.RunFor(TimeSpan.FromSeconds(termSeconds));
        }

        (cluster.Now - grantedAt).TotalSeconds.ShouldBeGreaterThanOrEqualTo(TtlSeconds);
    }

    [Fact]
    [Trait("Length", "medium")]
    public void A_keep_alive_restores_the_full_TTL_for_later_leaders()
    {
        var cluster = StartWithLease();
        cluster.RunFor(TimeSpan.FromSeconds(TtlSeconds - 5));
        var follower = cluster.Nodes.First(node => node != cluster.Leader);
        LeaseResponses.Read(Answer(cluster, cluster.KeepAlive(follower, Lease)).Payload).TtlSeconds.ShouldBe(TtlSeconds);
        RestartAll(cluster);
        cluster.RunFor(TimeSpan.FromSeconds(TtlSeconds - 1));
        cluster.Leader!.Leases.ShouldBe([Lease]);
    }

    [Fact]
    public void Regular_keep_alives_write_nothing_to_the_log()
    {
        var cluster = StartWithLease();
        Answer(cluster, cluster.KeepAlive(cluster.Leader!, Lease));
        var committed = cluster.Committed;
        for (var round = 0; round < 6; round++)
        {
            cluster.RunFor(TimeSpan.FromSeconds(TtlSeconds / 3));
            Answer(cluster, cluster.KeepAlive(cluster.Leader!, Lease));
        }

        // The one entry that may follow ends the write session of the grant.
        cluster.Invariants.Committed.Entries.Skip((int)committed).Select(next => (CommandKind)next.Entry.Payload.Span[1])
            .ShouldBe([CommandKind.ForgetWrites]);
    }

    [Fact]
    [Trait("Length", "long")]
    public void A_solo_node_gives_the_full_TTL_because_it_may_have_missed_a_keep_alive()
    {
        var cluster = StartWithLease();
        cluster.RunFor(TimeSpan.FromSeconds(TtlSeconds - 5));
        cluster.Crash(cluster["n1"]);
        var solo = cluster.MakeSolo(cluster["n1"]);
        cluster.Restart(solo);
        cluster.RunFor(TimeSpan.FromSeconds(TtlSeconds - 1));
        solo.Leases.ShouldBe([Lease]);
    }

    [Fact]
    public void The_time_of_a_revoked_lease_does_not_reach_a_new_lease_with_its_id()
    {
        var cluster = StartWithLease();
        var leader = cluster.Leader!;
        foreach (var node in cluster.Nodes) node.Machine.HangDisk(TimeSpan.FromSeconds(1), isOnlyLog: true);
        cluster.RevokeLease(leader, Lease);
        Answer(cluster, cluster.GrantLease(leader, Lease, 2 * TtlSeconds));
        cluster.RunUntilConverged();
        leader.View.Index.Leases.Find(Lease)!.RemainingMilliseconds.ShouldBe(0);
    }

    /// <summary>Every entry is soon covered by a snapshot, so a restart depends on the time in the snapshot.</summary>
    private static SimulatedCluster StartWithLease()
    {
        var cluster = new SimulatedCluster(3, seed: 1, node => node with { Snapshot = node.Snapshot with { Entries = 1 } });
        Answer(cluster, cluster.GrantLease(cluster.RunUntilLeader(), Lease, TtlSeconds));
        cluster.RunFor(TimeSpan.FromSeconds(0.5));
        return cluster;
    }

    private static void RestartAll(SimulatedCluster cluster)
    {
        foreach (var node in cluster.Nodes) cluster.Crash(node);
        foreach (var node in cluster.Nodes) cluster.Restart(node);
    }

    private static CommandResult Answer(SimulatedCluster cluster, SimulatedRequest request)
    {
        cluster.RunUntilEnded(request);
        request.Result.ShouldNotBeNull(request.Message).IsSuccess.ShouldBeTrue();
        return request.Result;
    }
}
