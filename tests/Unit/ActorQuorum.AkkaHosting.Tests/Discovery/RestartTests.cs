using ActorQuorum.Stores;
using static ActorQuorum.AkkaHosting.Tests.Discovery.FormingSystem;

namespace ActorQuorum.AkkaHosting.Tests.Discovery;

public sealed class RestartTests
{
    [Fact]
    [Trait("Length", "medium")]
    public async Task After_a_crash_of_all_members_one_cluster_forms_when_their_keys_have_expired()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        var node = await quorum.LeaderAsync();
        var fixedPort = $"akka.remote.dot-netty.tcp.port = {FreePort.Tcp()}";
        await using var crashed = new FormingSystem(node, fixedPort).Connect();
        var oldKey = await crashed.GetKeyAsync(node);
        await crashed.DisposeAsync();

        await using FormingSystem sameAddress = new(node, fixedPort), newAddress = new(node);
        await Task.WhenAll(sameAddress.Connect().ShouldKeepWaitingAsync(), newAddress.Connect().ShouldKeepWaitingAsync());
        await ExpireAsync(node, [oldKey]);

        await ShouldFormOneClusterAsync(sameAddress, newAddress);
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task Processes_that_start_during_a_partition_wait_for_the_running_cluster()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        var node = await quorum.LeaderAsync();
        const string QuickRetry = "akka.remote.dot-netty.tcp.connection-timeout = 2s";
        await using FormingSystem running = new(node), a = new(node, QuickRetry), b = new(node, QuickRetry);
        await running.Connect().GetKeyAsync(node);
        await Task.WhenAll(a.SetPartitionAsync(running, isCut: true), b.SetPartitionAsync(running, isCut: true));

        await Task.WhenAll(a.Connect().ShouldKeepWaitingAsync(), b.Connect().ShouldKeepWaitingAsync());
        await Task.WhenAll(a.SetPartitionAsync(running, isCut: false), b.SetPartitionAsync(running, isCut: false));

        await ShouldFormOneClusterAsync(running, a, b);
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_process_skips_a_dead_member_and_keys_that_are_not_members()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        var node = await quorum.LeaderAsync();
        await using FormingSystem running = new(node), joiner = new(node);
        var key = await running.Connect().GetKeyAsync(node);

        // The copy makes the running member the youngest contact, so it is asked last.
        await node.Store.PutAsync($"{Prefix}garbage", "member of nothing");
        await node.Store.PutAsync($"{Prefix}dead", $"member {running.Cluster.SelfAddress.WithPort(FreePort.Tcp())}");
        await node.Store.CommitAsync(new StoreTransaction().Put($"{Prefix}copy", key.Value).Put(key.Key, "hidden", key.Lease));

        await ShouldFormOneClusterAsync(running, joiner.Connect());
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_process_that_gave_up_its_key_ignores_a_late_welcome()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        var node = await quorum.LeaderAsync();

        // Akka would repeat an open request every 100 ms. The old member is not in the store, as if it were paused.
        await using FormingSystem old = new(node), joiner = new(node, "akka.cluster.retry-unsuccessful-join-after = 100ms");
        await node.Store.PutAsync($"{Prefix}blocker", "joining");
        await node.Store.PutAsync($"{Prefix}old", $"member {old.Cluster.SelfAddress}");
        joiner.Connect();
        await Eventually.ShouldBeAsync(async () => (await ReadKeysAsync(node)).Length == 3, "the process has a key");
        await joiner.ShouldKeepWaitingAsync();
        await node.Store.DeleteAsync($"{Prefix}old");
        await Eventually.ShouldBeAsync(async () => (await ReadKeysAsync(node)).Length == 1, "the process gives up its key");

        await old.Cluster.JoinAsync(old.Cluster.SelfAddress).InTime();

        await joiner.ShouldKeepWaitingAsync();
    }
}
