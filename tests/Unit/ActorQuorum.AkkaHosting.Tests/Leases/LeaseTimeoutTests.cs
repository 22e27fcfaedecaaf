using ActorQuorum.AkkaHosting.Leases;
using ActorQuorum.AkkaHosting.Tests.Harness;
using ActorQuorum.Locks;
using Akka.Coordination;

namespace ActorQuorum.AkkaHosting.Tests.Leases;

public sealed class LeaseTimeoutTests
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(1);

    [Fact]
    public async Task A_request_times_out_while_the_store_is_full()
    {
        await using var quorum = new InMemoryCluster(1);
        var node = await quorum.StartAsync("n1", change: options => options with { Log = new() { QuotaBytes = 1 << 20 } });
        var full = await Should.ThrowAsync<QuorumException>(async () =>
        {
            for (var i = 0; i < 100; i++) await node.Store.PutAsync($"{i}", new byte[300_000]);
        });
        full.Error.ShouldBe(QuorumError.NoSpace);
        await using var user = new LeaseUser(node, timeout: s_timeout);

        await Should.ThrowAsync<LeaseTimeoutException>(() => user["shard"].Acquire().InTime());
    }

    [Theory]
    [Trait("Length", "medium")]
    [InlineData(QuorumError.Overloaded)]
    [InlineData(null)]
    public async Task A_request_times_out_if_only_reads_succeed(QuorumError? error)
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        await using var locks = new QuorumLocks(
            new(new ReadOnlyNode(await quorum.LeaderAsync(), error)), new() { TimeToLive = TimeSpan.FromSeconds(2) });

        await Should.ThrowAsync<LeaseTimeoutException>(() => new LeaseRequest(locks, "shard", s_timeout).RunAsync(default).InTime());
    }
}
