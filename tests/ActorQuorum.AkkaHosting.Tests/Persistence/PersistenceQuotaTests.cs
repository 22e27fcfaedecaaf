using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.AkkaHosting.Tests.Persistence;

public sealed class PersistenceQuotaTests
{
    private const int ReserveBytes = 1 << 20;

    private readonly SimulatedCluster _cluster =
        new(1, seed: 1, node => node with { Log = node.Log with { ReserveBytes = ReserveBytes } });

    [Fact]
    public void A_disk_near_its_reserve_stops_only_persistence_until_there_is_room()
    {
        var leader = _cluster.RunUntilLeader();
        Put("akka-persistence/p/old").ShouldBeNull();
        _cluster.FillDisk(leader, ReserveBytes * 3 / 2);
        _cluster.RunFor(TimeSpan.FromSeconds(2));
        Put("the write that measures the disk").ShouldBeNull();

        Put("akka-persistence/p/new").ShouldBe(QuorumError.NoSpace);
        Put("akka-persistence/p/old").ShouldBe(QuorumError.NoSpace);
        Put("locks/job").ShouldBeNull();
        Run(_cluster.Delete(leader, "akka-persistence/p/old")).ShouldBeNull();
        leader.Alarms.ShouldBeEmpty();

        // An idle node must notice the free space too.
        _cluster.RunFor(TimeSpan.FromSeconds(30));
        _cluster.FillDisk(leader, long.MaxValue);
        _cluster.RunFor(TimeSpan.FromSeconds(2));
        Put("akka-persistence/p/new").ShouldBeNull();
    }

    private QuorumError? Put(string key) => Run(_cluster.Put(_cluster.Leader!, key, "value"));

    private QuorumError? Run(SimulatedRequest request)
    {
        _cluster.RunUntil(() => request.IsEnded, "the request completes");
        return request.Error;
    }
}
