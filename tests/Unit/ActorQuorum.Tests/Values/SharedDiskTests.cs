using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Tests.Values;

/// <summary>Another program fills a disk between two of the node's regular measurements.</summary>
public sealed class SharedDiskTests
{
    private const int ReserveBytes = 64 << 20;
    private const int LeftBytes = 256 << 10;

    private readonly SimulatedCluster _cluster = new(3, seed: 5, node => node with { Log = node.Log with { ReserveBytes = ReserveBytes } });
    private readonly SimulatedNode _leader;

    public SharedDiskTests()
    {
        _leader = _cluster.RunUntilLeader();
        _cluster.RunUntilConverged();
    }

    [Theory]
    [InlineData(1)]
    [InlineData(40)]
    public void A_leader_hands_over_and_keeps_running(int count)
    {
        _cluster.FillDisk(_leader, LeftBytes);

        var last = PutMoreThanIsLeft(count)[^1];

        last.Error.ShouldBe(QuorumError.NoLeader);
        _cluster.Leader.ShouldNotBeNull().ShouldNotBe(_leader);
        last.Message!.ShouldContain($"free some space on {_leader.Name}");
        ShouldRecover(_leader);
    }

    [Fact]
    public void A_follower_falls_behind_and_keeps_running()
    {
        var follower = _cluster.Nodes.First(node => node != _leader);
        _cluster.FillDisk(follower, LeftBytes);

        PutMoreThanIsLeft(count: 1)[0].Error.ShouldBeNull();

        ShouldRecover(follower);
    }

    private void ShouldRecover(SimulatedNode node)
    {
        _cluster.RunFor(TimeSpan.FromSeconds(1));
        node.IsRunning.ShouldBeTrue();
        node.Disk.CapacityBytes = long.MaxValue;
        _cluster.RunFor(TimeSpan.FromSeconds(10));
        PutMoreThanIsLeft(count: 1)[0].Error.ShouldBeNull();
        _cluster.RunUntilConverged();
    }

    private List<SimulatedRequest> PutMoreThanIsLeft(int count)
    {
        var value = new string('v', 2 * LeftBytes / count);
        List<SimulatedRequest> puts = [.. Enumerable.Range(0, count).Select(i => _cluster.Put(_leader, $"k{i}", value))];
        _cluster.RunUntil(() => puts.TrueForAll(put => put.IsEnded), "the puts have ended");
        return puts;
    }
}
