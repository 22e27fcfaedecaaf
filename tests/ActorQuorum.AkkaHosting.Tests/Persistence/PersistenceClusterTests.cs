using ActorQuorum.Client;
using ActorQuorum.Locks;
using ActorQuorum.Platform;
using ActorQuorum.Server;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.AkkaHosting.Tests.Persistence;

public sealed class PersistenceClusterTests
{
    [Fact]
    public async Task A_client_can_persist_and_query_and_its_full_journal_leaves_room_for_locks()
    {
        await using var cluster = new InMemoryCluster(1);
        var node = await cluster.StartAsync("n1", change: options => options with { Log = new() { QuotaBytes = 4 << 20 } });
        await using var server = await EtcdServer.StartAsync(node, Loopback.FreeAddress(), new(), NullLoggerFactory.Instance, default);
        using var client = new QuorumClient(new QuorumClientOptions { Endpoints = [server.Address], RequestTimeout = Eventually.Deadline });
        await using var plugins = new PluginSystem(client.Store);
        var (tagged, ids) = (plugins.Start(plugins.Queries.EventsByTag("red", null)), plugins.Start(plugins.Queries.PersistenceIds()));

        await plugins.WriteAsync("a", 1, "e1", new Tagged("e2", ["red"]));
        await plugins.SaveAsync("a", 2, new byte[2 << 20]);

        (await tagged.NextAsync()).Event.ShouldBe("e2");
        (await ids.NextAsync()).ShouldBe("a");
        ((byte[])(await plugins.LoadAsync("a"))!.Snapshot).Length.ShouldBe(2 << 20);
        (await plugins.FailToWriteAsync("a", 2, "second writer")).Message.ShouldContain("another writer");

        await plugins.WriteAsync("a", 3, new byte[900_000]);

        (await plugins.FailToWriteAsync("a", 4, "e4")).Message.ShouldContain("less than 70 % of storage.quota");
        (await plugins.AskSnapshotsAsync<SaveSnapshotFailure>(new SaveSnapshot(new("a", 3, DateTime.UtcNow), "s")))
            .Cause.Message.ShouldContain("The store is full");
        await using (var locks = new QuorumLocks(client.Store))
        await using (await locks.AcquireAsync("job").InTime())
            await client.Store.PutAsync("other", "akka-persistence/");

        await plugins.DeleteAsync("a", 1);
        (await plugins.ReplayAsync("a")).SequenceNrs.ShouldBe([2, 3]);
        await plugins.DeleteAsync("a", 3);
        await plugins.WriteAsync("a", 4, new Tagged("e4", ["red"]));
        (await tagged.NextAsync()).Event.ShouldBe("e4");
    }

    [Fact]
    public async Task A_live_query_continues_after_the_leader_stops()
    {
        await using var cluster = await InMemoryCluster.StartAsync(3);
        var leader = await cluster.LeaderAsync();
        QuorumNode[] others = [.. cluster.Nodes.Where(node => node != leader)];
        await Eventually.ShouldBeAsync(() => others[0].Status.FeatureLevel == FeatureLevel.Current, "writes survive an election");
        await using var plugins = new PluginSystem(others[0].Store);
        var all = plugins.Start(plugins.Queries.AllEvents(null));
        await plugins.WriteAsync("a", 1, 1);
        (await all.NextAsync()).Event.ShouldBe(1);

        await leader.StopAsync();
        await cluster.LeaderAsync(others);
        await plugins.WriteAsync("a", 2, 2);

        (await all.NextAsync()).Event.ShouldBe(2);
    }
}
