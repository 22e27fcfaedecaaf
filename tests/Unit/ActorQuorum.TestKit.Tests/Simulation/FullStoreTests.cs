using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.TestKit.Tests.Simulation;

public sealed class FullStoreTests
{
    [Fact]
    [Trait("Length", "medium")]
    public void Other_files_on_one_followers_disk_do_not_limit_the_store()
    {
        var cluster = new SimulatedCluster(3, 1, node => node with { Log = node.Log with { ReserveBytes = 1_000_000 } });
        foreach (var node in cluster.Nodes) node.Disk.CapacityBytes = 100_000_000;
        var leader = cluster.RunUntilLeader();
        cluster.FillDisk(cluster.Nodes.First(node => node != leader), freeBytes: 2_500_000);

        // A disk counts as smaller only after a minute.
        cluster.RunFor(TimeSpan.FromSeconds(75));

        for (var number = 0; number < 30; number++)
        {
            var put = cluster.Put(leader, $"key{number}", new string('v', 100_000));
            cluster.RunFor(TimeSpan.FromSeconds(0.5));
            cluster.RunUntil(() => put.IsEnded, "the put has ended", 60);
            put.Error.ShouldBeNull();
        }
    }

    [Fact]
    [Trait("Length", "medium")]
    public void An_empty_member_catches_up_although_the_deleted_values_in_the_log_exceed_its_disk()
    {
        var cluster = new SimulatedCluster(3, 1, node => node with { Log = node.Log with { ReserveBytes = 1_000_000 } });
        cluster.RunUntilConverged(60);
        var leader = cluster.RunUntilLeader();
        var small = cluster.Nodes.First(node => node != leader);
        cluster.Crash(small);
        cluster.Wipe(small);
        string[] keys = [.. Enumerable.Range(0, 40).Select(number => $"key{number}")];
        foreach (var key in keys) Await(cluster.Put(leader, key, new string('v', 120_000)));
        foreach (var key in keys) Await(cluster.Delete(leader, key));
        Await(cluster.Compact(leader, leader.Revision));

        small.Disk.CapacityBytes = 3_000_000;
        cluster.Restart(small);
        cluster.RunUntilConverged(120);

        small.Digest.ShouldBe(leader.Digest);
        cluster.RunFor(TimeSpan.FromSeconds(20));
        Await(cluster.Put(leader, "later", "accepted"));

        void Await(SimulatedRequest request)
        {
            cluster.RunUntil(() => request.IsEnded, "the request has ended", 60);
            request.Error.ShouldBeNull();
        }
    }
}
