using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Tests.Cluster;

/// <summary>A write on a quiet cluster reaches the followers without a heartbeat.</summary>
public sealed class ShortPathTests
{
    private static readonly TimeSpan s_fifthOfAHeartbeat = TimeSpan.FromMilliseconds(10);
    private readonly SimulatedCluster _cluster = new(nodes: 3, seed: 1);
    private readonly SimulatedNode _leader;

    public ShortPathTests()
    {
        _leader = _cluster.RunUntilLeader();
        _cluster.RunFor(TimeSpan.FromSeconds(3));
    }

    [Fact]
    public void Followers_with_a_watch_apply_a_write_without_waiting_for_a_heartbeat()
    {
        foreach (var node in _cluster.Nodes) node.Watches.Open(new(Keys: default), from: 0, static () => { });
        for (var i = 0; i < 10; i++)
        {
            _cluster.Put(_leader, "key", $"{i}");
            _cluster.RunFor(s_fifthOfAHeartbeat);
            foreach (var node in _cluster.Nodes) node.Content.GetValueOrDefault("key").ShouldBe($"{i}", node.Name);
        }
    }

    [Fact]
    public void A_follower_with_a_slow_disk_answers_a_write_only_after_it_has_applied_it()
    {
        var follower = _cluster.Nodes.First(node => node != _leader);
        follower.DiskLatency = new(s_fifthOfAHeartbeat, 2 * s_fifthOfAHeartbeat);
        var put = _cluster.Put(follower, "key", "value");
        _cluster.RunUntil(() => put.IsEnded, "the write completes");
        put.Error.ShouldBeNull();
        follower.Content["key"].ShouldBe("value");
    }
}
