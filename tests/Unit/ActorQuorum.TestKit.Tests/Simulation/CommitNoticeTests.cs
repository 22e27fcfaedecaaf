using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.TestKit.Tests.Simulation;

/// <summary>A follower learns of a commit at once if something waits on it, and otherwise with the leader's next regular message.</summary>
public sealed class CommitNoticeTests
{
    /// <summary>Enough for a few messages, and much less than the heartbeat interval.</summary>
    private static readonly TimeSpan s_promptly = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan s_heartbeat = TimeSpan.FromSeconds(1);

    private readonly SimulatedCluster _cluster = new(
        3, seed: 1, options => options with { Election = new() { Heartbeat = s_heartbeat, Timeout = 6 * s_heartbeat } });
    private readonly SimulatedNode _leader;
    private readonly SimulatedNode _follower;

    public CommitNoticeTests()
    {
        _leader = _cluster.RunUntilLeader(withinSeconds: 60);
        _follower = _cluster.Nodes.First(node => node != _leader);
        _cluster.RunFor(TimeSpan.FromSeconds(20));

        // Begin just after a heartbeat, which is the one that reports this put.
        Put(_leader);
        _cluster.RunUntil(() => IsFollowerCurrent, "a heartbeat has arrived");
    }

    private bool IsFollowerCurrent => _follower.Revision == _leader.Revision;

    [Fact]
    public void A_follower_without_waiters_learns_of_a_commit_with_the_next_heartbeat()
    {
        Put(_leader);
        IsFollowerCurrent.ShouldBeFalse();
        _cluster.RunUntil(() => IsFollowerCurrent, "the heartbeat has arrived", withinSeconds: 1);
    }

    [Fact]
    public void A_put_through_a_follower_needs_no_heartbeat() => Put(_follower);

    [Fact]
    public void A_read_that_arrives_after_the_acknowledgement_needs_no_heartbeat()
    {
        Put(_leader);
        var read = _cluster.Get(_follower, "key");
        _cluster.RunFor(s_promptly);
        read.Result.ShouldNotBeNull();
        IsFollowerCurrent.ShouldBeTrue();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_watch_needs_no_heartbeat(bool isOpenedFirst)
    {
        if (!isOpenedFirst) Put(_leader);
        _follower.Watches.Open(new(Keys: default), from: 0, static () => { });
        if (isOpenedFirst) Put(_leader);
        _cluster.RunFor(s_promptly);
        IsFollowerCurrent.ShouldBeTrue();
    }

    private void Put(SimulatedNode node)
    {
        var put = _cluster.Put(node, "key", "value");
        _cluster.RunFor(s_promptly);
        put.Result.ShouldNotBeNull();
    }
}
