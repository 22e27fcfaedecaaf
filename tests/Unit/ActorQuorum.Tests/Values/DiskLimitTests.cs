using ActorQuorum.Replicas;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Tests.Values;

/// <summary>The smallest disk limits the store, and a member says when its disk is too small.</summary>
public sealed class DiskLimitTests
{
    private const int CapacityBytes = 400_000;
    private const int ValueBytes = 10_000;

    private readonly SimulatedCluster _cluster = new(3, seed: 5, node => node with
    {
        Snapshot = new() { SizeBytes = 16_000, TrailingSizeBytes = 8000 },
        Log = node.Log with { SegmentSizeBytes = 8000, ReserveBytes = 60_000, ValueBatchBytes = 2000 },
    });

    private readonly SimulatedNode _leader;
    private readonly SimulatedNode _follower;

    public DiskLimitTests()
    {
        _leader = _cluster.RunUntilLeader();
        _follower = _cluster.Nodes.First(node => node != _leader);
        _cluster.RunUntilConverged();
        _cluster.Crash(_follower);
        _follower.Disk.CapacityBytes = CapacityBytes;
    }

    [Fact]
    public void A_burst_of_puts_stops_at_the_limit_of_a_member_that_is_down()
    {
        _cluster.Restart(_follower);
        _cluster.RunFor(TimeSpan.FromSeconds(3));
        _cluster.Crash(_follower);
        _cluster.RunFor(TimeSpan.FromSeconds(20));

        var puts = PutAtOnce(100);

        puts.Count(put => put.Error is null).ShouldBeInRange(15, 22);
        puts[^1].Error.ShouldBe(QuorumError.NoSpace);
        puts[^1].Message!.ShouldContain($"the disk of {_follower.Name} can hold only");
        puts[^1].Message!.ShouldEndWith("delete keys and compact, or enlarge that disk, or remove that member, which is down");
        _cluster.RunFor(TimeSpan.FromSeconds(2));
        _leader.Actors!.Replica.Problems.Find(ProblemKind.NoSpace)!.Description.ShouldContain($"to it on the disk of {_follower.Name}");
        _cluster.Restart(_follower);
        _cluster.RunUntilConverged();
        _cluster.RunUntil(() => Find(ProblemKind.DiskNearlyFull) is not null, "the member warns");

        _follower.Disk.CapacityBytes *= 10;
        _cluster.RunFor(TimeSpan.FromSeconds(20));
        Find(ProblemKind.DiskNearlyFull).ShouldBeNull();
        PutAtOnce(1)[0].Error.ShouldBeNull();
    }

    [Fact]
    public void The_limit_of_a_member_ends_when_it_returns_with_an_unlimited_disk()
    {
        _cluster.Restart(_follower);
        _cluster.RunFor(TimeSpan.FromSeconds(3));
        _cluster.Crash(_follower);
        _follower.Disk.CapacityBytes = long.MaxValue;
        _cluster.Restart(_follower);
        _cluster.RunFor(TimeSpan.FromSeconds(20));

        PutAtOnce(100).ShouldAllBe(put => put.Error == null);
    }

    [Fact]
    public void A_member_says_that_it_cannot_catch_up_until_its_disk_is_enlarged()
    {
        PutAtOnce(2 * CapacityBytes / ValueBytes).ShouldAllBe(put => put.Error == null);
        _cluster.RunFor(TimeSpan.FromSeconds(5));
        _cluster.Restart(_follower);

        _cluster.RunUntil(() => Find(ProblemKind.CannotCatchUp) is not null, "the member reports it");
        Find(ProblemKind.CannotCatchUp)!.Remedy.ShouldContain("enlarge the disk");

        _follower.Disk.CapacityBytes *= 10;
        _cluster.RunUntilConverged(60);
        Find(ProblemKind.CannotCatchUp).ShouldBeNull();
    }

    [Fact]
    [Trait("Length", "long")]
    public void Entries_for_a_member_that_is_down_do_not_fill_the_disk_of_the_leader()
    {
        _cluster.Restart(_follower);
        _follower.Disk.CapacityBytes = long.MaxValue;
        _leader.Disk.CapacityBytes = 4 * CapacityBytes;
        _cluster.RunFor(TimeSpan.FromSeconds(70));
        _cluster.Crash(_follower);

        for (var i = 0; i < 100; i++)
        {
            var put = _cluster.Put(_leader, $"k{i}", new('v', ValueBytes));
            _cluster.RunFor(TimeSpan.FromMilliseconds(50));
            put.Result.ShouldNotBeNull($"put {i}: {put.Message}");
        }
    }

    private NodeProblem? Find(ProblemKind kind) => _follower.Actors!.Replica.Problems.Find(kind);

    private List<SimulatedRequest> PutAtOnce(int count)
    {
        List<SimulatedRequest> puts = [.. Enumerable.Range(0, count).Select(i => _cluster.Put(_leader, $"k{i}", new('v', ValueBytes)))];
        _cluster.RunUntil(() => puts.TrueForAll(put => put.IsEnded), "the puts have ended");
        return puts;
    }
}
