using ActorQuorum.Client;
using ActorQuorum.Locks;
using ActorQuorum.Platform;
using ActorQuorum.Server;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.AkkaHosting.Tests.Persistence;

public sealed class PersistenceClusterTests
{
    [Fact]
    [Trait("Length", "medium")]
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

        (await plugins.FailToWriteAsync("a", 4, "e4")).Message.ShouldContain("of live data, and storage.quota of n1 above");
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
    [Trait("Length", "medium")]
    public async Task A_burst_beyond_the_limit_of_the_node_waits()
    {
        await using var cluster = new InMemoryCluster(1);
        var node = await cluster.StartAsync("n1", change: old => old with { Limits = old.Limits with { PendingRequests = 100 } });
        await using var plugins = new PluginSystem(node.Store);

        await AllAsync(id => plugins.WriteAsync(id, 1, "e1", "e2"));
        await AllAsync(id => Task.WhenAll(plugins.SaveAsync(id, 1, "s"), plugins.DeleteAsync(id, 1)));
        await AllAsync(async id => (await plugins.ReplayAsync(id)).SequenceNrs.ShouldBe([2]));

        static Task AllAsync(Func<string, Task> run) => Task.WhenAll(Enumerable.Range(0, 1000).Select(i => run($"{i}")));
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task The_health_checks_fail_without_a_quorum_embedded_and_on_a_client()
    {
        await using var cluster = await InMemoryCluster.StartAsync(2);
        await using var server =
            await EtcdServer.StartAsync(cluster["n1"], Loopback.FreeAddress(), new(), NullLoggerFactory.Instance, default);
        using var client = new QuorumClient(server.Address);
        using IHost embedded = await StartAsync(cluster["n1"].Store), remote = await StartAsync(client.Store);
        await Eventually.ShouldBeAsync(async () => await CountAsync(HealthStatus.Healthy) == 4, "the plugins are healthy");

        await cluster["n2"].StopAsync();

        (await CountAsync(HealthStatus.Unhealthy)).ShouldBe(4);
        await Task.WhenAll(embedded.StopAsync(), remote.StopAsync()).InTime();

        async Task<int> CountAsync(HealthStatus status) =>
            (await Task.WhenAll(new[] { embedded, remote }
                .Select(host => host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync())))
            .Sum(report => report.Entries.Values.Count(entry => entry.Status == status));

        static async Task<IHost> StartAsync(Stores.QuorumStore store)
        {
            var builder = Host.CreateEmptyApplicationBuilder(null);
            builder.Services.AddHealthChecks();
            builder.Services.AddAkka("bank", akka => akka.WithQuorum(store).WithQuorumPersistence(new QuorumPersistenceOptions
            {
                ConfigureJournal = journal => journal.WithHealthCheck(), ConfigureSnapshotStore = snapshots => snapshots.WithHealthCheck(),
            }));
            var host = builder.Build();
            await host.StartAsync().InTime();
            return host;
        }
    }

    [Fact]
    [Trait("Length", "medium")]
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
