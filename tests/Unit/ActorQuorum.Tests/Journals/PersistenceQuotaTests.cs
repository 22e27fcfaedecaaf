using ActorQuorum.Replicas;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Tests.Journals;

public sealed class PersistenceQuotaTests
{
    private const int ReserveBytes = 1 << 20;

    private SimulatedCluster _cluster = new(1, seed: 1, node => node with { Log = node.Log with { ReserveBytes = ReserveBytes } });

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

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_journal_that_fills_the_smallest_disk_leaves_room_for_locks(bool isLeaderSmallest)
    {
        _cluster = new(3, seed: 1, node => node with
        {
            Snapshot = new() { SizeBytes = 16_000, TrailingSizeBytes = 8000 },
            Log = node.Log with { SegmentSizeBytes = 8000, ReserveBytes = 60_000, ValueBatchBytes = 2000 },
        });
        var leader = _cluster.RunUntilLeader();
        var smallest = isLeaderSmallest ? leader : _cluster.Nodes.First(node => node != leader);
        smallest.Disk.CapacityBytes = smallest.Disk.UsedBytes + 400_000;

        // A smaller capacity counts only after a minute.
        RunWithWrites(seconds: 70);

        var value = new string('e', 4000);
        var stored = Enumerable.Range(0, 100).TakeWhile(i => Put($"akka-persistence/p/{i}", value) is null).Count();

        RunWithWrites(seconds: 10);
        stored.ShouldBeInRange(22, 28);
        leader.Alarms.ShouldBeEmpty();
        Put("akka-persistence/p/new").ShouldBe(QuorumError.NoSpace);
        FindProblem()!.Description.ShouldContain($"the space on the disk of {smallest.Name} above");
        for (var i = 0; i < 5; i++) Run(_cluster.Delete(leader, $"akka-persistence/p/{i}")).ShouldBeNull();
        Put("akka-persistence/p/new").ShouldBeNull();
    }

    [Theory]
    [InlineData("storage.quota")]
    [InlineData("storage.disk-quota")]
    public void A_journal_stays_below_the_smallest_quota_of_all_members(string setting)
    {
        _cluster = new(3, seed: 1, node => node.Name != "n3" ? node : node with
        {
            Log = setting == "storage.quota" ? node.Log with { QuotaBytes = 20_000 } : node.Log with { DiskQuotaBytes = 20_000 },
        });
        _cluster.RunUntilConverged();
        _cluster.RunFor(TimeSpan.FromSeconds(3));
        _cluster.Leader!.Name.ShouldNotBe("n3");

        var stored = Enumerable.Range(0, 200).TakeWhile(i => Put($"akka-persistence/p/{i:000}") is null).Count();

        RunWithWrites(seconds: 10);
        stored.ShouldBeInRange(70, 80);
        _cluster.Leader.Alarms.ShouldBeEmpty();
        FindProblem()!.Description.ShouldContain($"{setting} of n3 above 14000");
        for (var i = 0; i < 5; i++) Run(_cluster.Delete(_cluster.Leader, $"akka-persistence/p/{i:000}")).ShouldBeNull();
        _cluster.RunUntil(() => FindProblem() is null, "the problem ends");
    }

    /// <summary>A value is stored in the log and in a value file, so it must be small beside the reserve, as it is by default.</summary>
    [Theory, AllCombinations]
    public void The_history_of_a_journal_leaves_room_for_locks_on_a_small_disk([Values(1, 2, 3, 4, 5, 6, 7, 8)] int seed)
    {
        _cluster = new(1, (ulong)seed, node => node with
        {
            Snapshot = new() { SizeBytes = 16_000, TrailingSizeBytes = 8000 },
            Log = node.Log with { SegmentSizeBytes = 8000, ReserveBytes = 10_000, ValueBatchBytes = 2000 },
        });
        _cluster.FillDisk(_cluster.RunUntilLeader(), 400_000);
        RunWithWrites(seconds: 70);

        var value = new string('e', 1000);
        var stored = Enumerable.Range(0, 800).TakeWhile(_ => Put("akka-persistence/p/snapshot", value) is null).Count();

        stored.ShouldBeLessThan(800);
        Put("locks/job").ShouldBeNull();
        RunWithWrites(seconds: 40);
        Put("akka-persistence/p/snapshot", value).ShouldBeNull();
    }

    private NodeProblem? FindProblem() => _cluster.Leader!.Actors!.Replica.Problems.Find(ProblemKind.JournalFull);

    private void RunWithWrites(int seconds)
    {
        for (var passed = 0; passed < seconds; passed += 5)
        {
            _cluster.RunFor(TimeSpan.FromSeconds(5));
            Put("locks/job").ShouldBeNull();
        }
    }

    private QuorumError? Put(string key, string value = "value") => Run(_cluster.Put(_cluster.Leader!, key, value));

    private QuorumError? Run(SimulatedRequest request)
    {
        _cluster.RunUntil(() => request.IsEnded, "the request completes");
        return request.Error;
    }
}
