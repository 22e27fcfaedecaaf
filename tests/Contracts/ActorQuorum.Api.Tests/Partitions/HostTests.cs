using ActorQuorum.AkkaHosting;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Hosting;
using ActorQuorum.TestKit.Searches;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.ServiceDiscovery;
using static ActorQuorum.Api.Tests.Partitions.SearchTests;

namespace ActorQuorum.Api.Tests.Partitions;

/// <summary>An application runs as it is registered.</summary>
public sealed class HostTests
{
    private const int Events = 12;

    [Fact]
    [Trait("Length", "medium")]
    public void Settings_replicas_leaders_actors_and_projections_survive_the_faults() => FaultSearch.Run((cluster, faults) =>
    {
        cluster.Run(program => program.Store.PutAsync("settings/Discount", "10"));
        var ann = cluster.StartHost("ann", Register);
        cluster.StartHost("bob", Register);
        cluster.StartProgram("admin", async program =>
        {
            await Task.Delay(TimeSpan.FromSeconds(5), program.Time);
            await program.Store.PutAsync("settings/Discount", "20");
        });

        faults.Run();

        ann.Run(async program =>
        {
            program.Services.GetRequiredService<IConfiguration>()["Discount"].ShouldBe("20");
            var replicas = await program.Services.GetRequiredService<ServiceEndpointResolver>().GetEndpointsAsync("http://shop", default);
            replicas.Endpoints.Select(replica => $"{replica.EndPoint}").ShouldBe(["http://ann/", "http://bob/"], ignoreOrder: true);
            (await program.Store.GetAsync("view"))!.Value.Length.ShouldBe(Events);
        });
    }, new() { Seeds = 4, SettleTime = TimeSpan.FromSeconds(60) });

    [Fact]
    public void A_host_stops_gracefully_and_is_not_kept_in_memory()
    {
        WeakReference? first = null;
        FaultSearch.Run((cluster, faults) =>
        {
            first ??= new(cluster);
            var ann = cluster.StartHost("ann", Register);
            cluster.StartHost("bob", Register);
            faults.Run();

            cluster.Stop(ann);
            cluster.RunUntil(() => !ann.IsRunning, "ann has stopped", withinSeconds: 5);

            cluster.Leader!.Content.Keys.Count(key => key.StartsWith("services/", StringComparison.Ordinal)).ShouldBe(1);

            // The real timer of Akka's circuit breaker keeps a recovery that is under way for two minutes.
            cluster.RunFor(TimeSpan.FromSeconds(5));
        }, Quick with { Duration = TimeSpan.FromSeconds(2 * Events) });

        GC.Collect();
        GC.WaitForPendingFinalizers();
        GC.Collect();
        first!.IsAlive.ShouldBeFalse();
    }

    [Fact]
    public void The_default_host_runs() => FaultSearch.Run(Alone(async program =>
    {
        var builder = Host.CreateApplicationBuilder(["--Logging:LogLevel:Default=None"]);
        builder.AddQuorumClient("quorum.test:2379");
        using var host = builder.Build();
        await host.StartAsync();
        await host.Services.GetRequiredService<QuorumStore>().PutAsync("key", "value");
        (await program.Store.GetAsync("key")).ShouldNotBeNull();
        await host.StopAsync();
    }), Quick);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_failed_service_fails_the_search(bool isLeader) => Fail(Alone(program => program.StartHostAsync(builder =>
    {
        if (isLeader) builder.Services.AddLeaderHostedService<Failing>("job");
        else builder.Services.AddHostedService<Failing>();
    }))).InnerException.ShouldBeOfType<FormatException>();

    [Fact]
    public void A_leader_service_that_cannot_be_constructed_fails_the_search() =>
        Fail(Alone(program => program.StartHostAsync(builder => builder.Services.AddLeaderHostedService<Feeder>("feeder"))))
            .Message.ShouldContain("Unable to resolve");

    [Fact]
    public void A_host_that_cannot_read_its_settings_is_restarted_although_no_fault_kills_it()
    {
        var summary = Summarize((cluster, faults) =>
        {
            var ann = cluster.StartHost("ann", builder => builder.AddQuorumClient("quorum").AddQuorumConfiguration("settings/"));
            faults.Run(until: () => ann.IsCompleted);
        }, Quick with { Faults = SearchFaults.Partitions });

        summary.Timeouts.ShouldBePositive();
    }

    [Fact]
    public void A_failed_start_of_the_actor_system_is_reported_with_its_cause() => Fail(Alone(program => program.StartHostAsync(builder =>
        builder.Services.AddAkka("shop", akka => akka.AddStartup((Action<ActorSystem, IActorRegistry>)((_, _) =>
            throw new FormatException("no shop"))))))).Message.Split('\n')[0].ShouldContain("no shop");

    [Fact]
    public void Akka_Cluster_is_refused() => Fail(Alone(program => program.StartHostAsync(builder =>
        builder.Services.AddAkka("shop", akka => akka.WithActorRefProvider(ProviderSelection.Cluster.Instance)))))
        .Message.ShouldContain("Akka.Cluster needs real sockets");

    private static void Register(IHostApplicationBuilder builder)
    {
        builder.AddQuorumClient("quorum").AddQuorumConfiguration("settings/");
        builder.Services.AddQuorumDiscovery().AddQuorumRegistration("shop");
        builder.Services.AddAkka("shop", (akka, services) => akka
            .WithQuorum(services.GetRequiredService<QuorumStore>())
            .WithQuorumPersistence()
            .WithQuorumProjection("view", ProjectionQuery.AllEvents, async batch =>
                batch.Transaction.Put("view", $"{(await batch.Store.GetAsync("view"))?.Value}{new string('x', batch.Events.Count)}")));
        builder.Services.AddLeaderHostedService<Feeder>("feeder");
    }

    public sealed class Failing : BackgroundService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken) => throw new FormatException();
    }

    public sealed class Feeder(ActorSystem system, TimeProvider time) : BackgroundService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            for (var count = 0L; count < Events; await Task.Delay(TimeSpan.FromSeconds(1), time, stoppingToken))
            {
                using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(5), time);
                count = await system.ActorOf(Props.Create<Counter>()).Ask<long>("add", timeout.Token);
            }
        }
    }

    public sealed class Counter : ReceivePersistentActor
    {
        public Counter()
        {
            RecoverAny(_ => { });
            Command<string>(text =>
            {
                if (LastSequenceNr < Events) Persist(text, SaveSnapshot);
                DeferAsync(text, _ => Sender.Tell(LastSequenceNr));
            });
            Command<SaveSnapshotSuccess>(_ => Context.Stop(Self));
        }

        public override string PersistenceId => "counter";
    }
}
