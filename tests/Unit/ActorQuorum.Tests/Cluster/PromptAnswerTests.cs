using ActorQuorum.Requests;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Tests.Cluster;

/// <summary>Requests wait for messages, and not for timers or for earlier rounds. The times are virtual.</summary>
public sealed class PromptAnswerTests
{
    private readonly SimulatedCluster _cluster = new(3, seed: 1);
    private readonly SimulatedNode _leader;

    public PromptAnswerTests()
    {
        _leader = _cluster.RunUntilLeader();
        foreach (var node in _cluster.Nodes)
        {
            node.DiskLatency = new(TimeSpan.Zero, TimeSpan.Zero);
            node.MaxTurnDelay = TimeSpan.Zero;
        }

        _cluster.Network.Links.MaxLatency = TimeSpan.FromMicroseconds(300);
        _cluster.RunFor(TimeSpan.FromSeconds(2));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(1500)]
    public void Repeated_keep_alives_wait_for_no_heartbeat(int leases)
    {
        Grant(leases);

        foreach (var node in _cluster.Nodes)
            for (var i = 0; i < 5; i++)
                Measure(_cluster.KeepAlive(node, leases)).ShouldBeLessThan(TimeSpan.FromMilliseconds(5));
    }

    [Fact]
    [Trait("Length", "medium")]
    public void The_regular_renewals_of_many_leases_share_the_heartbeats()
    {
        Grant(1500);
        _cluster.RunFor(TimeSpan.FromSeconds(2));
        var idle = CountMessages(_ => { });

        var renewing = CountMessages(step => _cluster.KeepAlive(_leader, step + 1));

        renewing.ShouldBeLessThan(3 * idle);
    }

    [Fact]
    public void Puts_overlap_between_distant_members()
    {
        _cluster.Delay(_ => TimeSpan.FromMilliseconds(3));
        _cluster.RunFor(TimeSpan.FromSeconds(20));
        var alone = Measure(_cluster.Put(_leader, "alone", "v"));

        _cluster.Put(_leader, "first", "v");
        _cluster.RunFor(TimeSpan.FromMilliseconds(1));

        alone.ShouldBeLessThan(GroupCommitGate.SlowTime);
        Measure(_cluster.Put(_leader, "second", "v")).ShouldBeLessThan(alone * 1.3);
    }

    private void Grant(int count)
    {
        for (var id = 1; id <= count; id++) Measure(_cluster.GrantLease(_leader, id, 600));
    }

    private TimeSpan Measure(SimulatedRequest request)
    {
        var startedAt = _cluster.Now;
        while (!request.IsEnded) _cluster.RunFor(TimeSpan.FromMicroseconds(100));
        request.Error.ShouldBeNull();
        return _cluster.Now - startedAt;
    }

    private int CountMessages(Action<int> step)
    {
        var count = 0;
        _cluster.Delay(_ => TimeSpan.Zero * ++count);
        for (var i = 0; i < 1000; i++)
        {
            step(i);
            _cluster.RunFor(TimeSpan.FromMilliseconds(2));
        }

        return count;
    }
}
