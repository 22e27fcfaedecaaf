using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Tests.Cluster;

public sealed class QuotaTests
{
    private const int QuotaBytes = 1 << 20;
    private static readonly string s_value = new('v', 5_000);

    // The values stay in memory, so that a few hundred of them fill the quota.
    private readonly SimulatedCluster _cluster =
        new(3, seed: 21, node => node with { Log = node.Log with { QuotaBytes = QuotaBytes, InlineBytes = s_value.Length } });

    [Fact]
    [Trait("Length", "medium")]
    public void Overwriting_a_key_never_reaches_the_quota()
    {
        var leader = _cluster.RunUntilLeader();
        for (var i = 0; i < 1_000; i++) Put("key").ShouldBeNull($"write {i}");
        _cluster.RunUntilConverged();
        foreach (var node in _cluster.Nodes) node.CompactedRevision.ShouldBeGreaterThan(500);
        leader.ShouldBe(_cluster.Leader);
    }

    [Fact]
    public void At_the_quota_puts_are_refused_and_not_logged_until_keys_are_deleted()
    {
        _cluster.RunUntilLeader();
        var keys = 0;
        while (Put($"k{keys}") is null) keys++;
        (keys * s_value.Length).ShouldBeInRange(QuotaBytes * 9 / 10, QuotaBytes);

        // Raising the alarm appends entries, so wait for it before counting them.
        _cluster.RunFor(TimeSpan.FromSeconds(5));
        var entries = _cluster.Committed;
        for (var i = 0; i < 10; i++) Put("another").ShouldBe(QuorumError.NoSpace);
        _cluster.Committed.ShouldBe(entries);

        for (var i = 0; i < keys / 2; i++) _cluster.RunToCompletion(_cluster.Delete(_cluster.Leader!, $"k{i}")).ShouldBeNull();
        _cluster.RunFor(TimeSpan.FromSeconds(10));
        for (var i = 0; i < keys / 4; i++) Put($"k{i}").ShouldBeNull();
    }

    [Fact]
    [Trait("Length", "medium")]
    public void A_restarted_full_store_accepts_puts_after_deletes()
    {
        _cluster.RunUntilLeader();
        var keys = 0;
        while (Put($"k{keys}") is null) keys++;
        foreach (var node in _cluster.Nodes) _cluster.Crash(node);
        foreach (var node in _cluster.Nodes) _cluster.Restart(node);
        _cluster.RunUntilLeader();
        Put("another").ShouldBe(QuorumError.NoSpace);
        for (var i = 0; i < keys; i++) _cluster.RunToCompletion(_cluster.Delete(_cluster.Leader!, $"k{i}")).ShouldBeNull();
        _cluster.RunFor(TimeSpan.FromSeconds(10));
        Put("another").ShouldBeNull();
    }

    [Fact]
    public void A_follower_with_less_memory_stops_puts_at_its_quota()
    {
        var cluster = new SimulatedCluster(3, seed: 21, node => node with
        {
            Log = node.Log with { QuotaBytes = node.Name == "n1" ? QuotaBytes : 100 * QuotaBytes, InlineBytes = s_value.Length },
        });
        var leader = cluster.RunUntilLeader();
        leader.ShouldNotBe(cluster["n1"]);
        SimulatedRequest put;
        var writes = 0;
        do
        {
            put = cluster.Put(leader, "key", s_value);
            cluster.RunUntil(() => put.IsEnded, "the request completes");
            cluster.RunFor(TimeSpan.FromSeconds(0.1));
        }
        while (put.Error is null && ++writes < 1_000);

        put.Error.ShouldBe(QuorumError.NoSpace);
        (writes * s_value.Length).ShouldBeInRange(QuotaBytes / 2, 2 * QuotaBytes);
    }

    private QuorumError? Put(string key) => _cluster.RunToCompletion(_cluster.Put(_cluster.Leader!, key, s_value));
}
