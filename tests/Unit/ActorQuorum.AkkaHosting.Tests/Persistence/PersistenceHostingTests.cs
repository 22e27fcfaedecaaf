using ActorQuorum.Stores;
using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Akka.Persistence.Query;
using Akka.Remote.Hosting;
using Akka.Streams;
using Akka.Streams.Dsl;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.AkkaHosting.Tests.Persistence;

[Collection(nameof(SharedNode))]
public sealed class PersistenceHostingTests(SharedNode shared)
{
    [Fact]
    public async Task An_actor_recovers_from_a_snapshot_and_adapted_events_and_instances_are_separate()
    {
        var second = new QuorumPersistenceOptions { Identifier = "second", IsDefault = false };
        using var host = await StartAsync(akka => akka.AddHocon(NoteSerializer.Settings, HoconAddMode.Prepend)
            .WithQuorumPersistence(options =>
                options.ConfigureJournal = journal => journal.AddEventAdapter<DraftAdapter>("drafts", [typeof(Draft), typeof(Note)]))
            .WithQuorumPersistence(second));
        var system = host.Services.GetRequiredService<ActorSystem>();

        (await TellAsync(null, "a", "b", "c")).ShouldBe("abc");
        (await TellAsync(second, "x")).ShouldBe("x");

        (await TellAsync(null)).ShouldBe("[ab]c (draft-v1)");
        (await TellAsync(second)).ShouldBe("x");
        (await ReadAsync(QuorumReadJournal.Identifier, "drafts")).ShouldBe(["a (draft-v1)", "b (draft-v1)", "c (draft-v1)"]);
        (await ReadAsync(second.ReadJournalPluginId, null)).ShouldBe(["x"]);
        (await shared.Store.RangeAsync(StoreRange.StartingWith("akka-persistence/second/e"))).Count.ShouldBe(1);
        await host.StopAsync().InTime();

        Task<string> TellAsync(QuorumPersistenceOptions? plugins, params string[] texts)
        {
            var actor = system.ActorOf(Props.Create(() => new Notebook("book", plugins)));
            foreach (var text in texts) actor.Tell(new Draft(text));
            return actor.Ask<string>("texts", Eventually.Deadline);
        }

        async Task<IEnumerable<string>> ReadAsync(string plugin, string? tag)
        {
            var queries = system.ReadJournalFor<QuorumReadJournal>(plugin);
            var source = tag is null ? queries.CurrentAllEvents(null) : queries.CurrentEventsByTag(tag, null);
            return await source.Select(found => ((Draft)found.Event).Text).RunWith(Sink.Seq<string>(), system.Materializer()).InTime();
        }
    }

    [Fact]
    public async Task Sharding_remembers_its_entities_after_a_restart()
    {
        var starts = 0;
        for (var run = 1; run <= 2; run++)
        {
            using var host = await StartAsync(akka => akka
                .AddHocon("akka.cluster.sharding.retry-interval = 100ms", HoconAddMode.Prepend)
                .WithQuorumPersistence(options => options.KeyPrefix = "sharding")
                .WithRemoting("127.0.0.1", 0)
                .WithClustering()
                .WithShardRegion<Notebook>(
                    "books",
                    id =>
                    {
                        Interlocked.Increment(ref starts);
                        return Props.Create(() => new Notebook(id, null));
                    },
                    HashCodeMessageExtractor.Create(1, _ => "book"),
                    new() { RememberEntities = true, RememberEntitiesStore = RememberEntitiesStore.Eventsourced }));
            var cluster = Cluster.Get(host.Services.GetRequiredService<ActorSystem>());
            cluster.Join(cluster.SelfAddress);
            var region = host.Services.GetRequiredService<ActorRegistry>().Get<Notebook>();
            if (run == 1) region.Tell(new Draft("a"));

            await Eventually.ShouldBeAsync(() => Volatile.Read(ref starts) >= run, "the entity starts, the second time without a message");

            (await region.Ask<string>("texts", Eventually.Deadline)).ShouldBe("a");
            await host.StopAsync().InTime();
        }
    }

    [Fact]
    public async Task Formation_does_not_ask_for_seed_nodes()
    {
        var log = new Loggers();
        using var host = await StartAsync(akka => akka.WithRemoting("127.0.0.1", 0).WithClustering()
            .ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory(log).LogLevel = Akka.Event.LogLevel.InfoLevel)
            .WithQuorumClusterFormation());
        await Eventually.ShouldBeAsync(() => log.Has("to [Up]"), "the cluster has formed");

        log.Has("No seed-nodes").ShouldBeFalse();
        await host.StopAsync().InTime();
    }

    private async Task<IHost> StartAsync(Action<AkkaConfigurationBuilder> configure)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddAkka("bank", akka => configure(akka.WithQuorum(shared.Node).AddHocon(
            """
            akka { loglevel = OFF, stdout-loglevel = OFF }
            akka.coordinated-shutdown.phases.cluster-exiting.timeout = 100ms
            akka.cluster { leader-actions-interval = 100ms, periodic-tasks-initial-delay = 100ms }
            """,
            HoconAddMode.Prepend)));
        var host = builder.Build();
        await host.StartAsync().InTime();
        return host;
    }

    private sealed class Loggers : RecordingLogger, ILoggerFactory
    {
        public ILogger CreateLogger(string categoryName) => this;

        public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

        public void Dispose()
        {
        }
    }
}
