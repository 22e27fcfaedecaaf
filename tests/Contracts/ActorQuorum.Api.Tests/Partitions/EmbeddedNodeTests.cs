using ActorQuorum.Configuration;
using ActorQuorum.Locks;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Hosting;
using ActorQuorum.TestKit.Searches;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using static ActorQuorum.Api.Tests.Partitions.ApplicationTests;
using static ActorQuorum.Api.Tests.Partitions.SearchTests;

namespace ActorQuorum.Api.Tests.Partitions;

/// <summary>An application's embedded node is a node of the simulated cluster, and shares the application's process.</summary>
public sealed class EmbeddedNodeTests
{
    private static readonly string[] s_nodes = ["n1", "n2", "n3"];
    private static readonly TimeSpan s_second = TimeSpan.FromSeconds(1);

    [Fact]
    public void A_node_crashes_pauses_and_stops_with_its_application() => Script(cluster =>
    {
        var apps = StartAll(cluster);
        cluster.RunUntil(() => apps.All(app => app.IsCompleted), "they have started");
        Get(cluster, "app-n1").ShouldBe("1");

        cluster.Crash(apps[0]);
        cluster["n1"].IsRunning.ShouldBeFalse();
        Get(cluster, "app-n2").ShouldBe("2");

        cluster.Restart(cluster["n1"]);
        cluster.RunUntil(() => apps[0].IsCompleted, "it has started again");
        Get(cluster, "app-n1").ShouldBe("3");

        var leader = cluster.RunUntilLeader();
        cluster.Pause(apps[cluster.Nodes.ToList().IndexOf(leader)], 5 * s_second);
        cluster.RunUntilLeader(withinSeconds: 4).ShouldNotBe(leader);
        cluster.RunFor(5 * s_second);

        cluster.Crash(cluster["n2"]);
        apps[1].IsRunning.ShouldBeFalse();
        cluster.Stop(apps[2]);
        cluster.RunUntil(() => !apps[2].IsRunning, "it has stopped");
        cluster["n3"].IsRunning.ShouldBeFalse();
    });

    [Fact]
    public void A_leader_that_stops_transfers_its_leadership() => Script(cluster =>
    {
        var apps = StartAll(cluster);
        cluster.RunFor(3 * s_second);
        var leader = cluster.RunUntilLeader();

        cluster.Stop(leader);

        cluster.RunUntil(() => cluster.Leader is { } next && next != leader, "a successor leads before any timeout", withinSeconds: 0.1);
    });

    [Fact]
    public void The_health_check_follows_the_node() => Script(cluster =>
    {
        var apps = StartAll(cluster);
        cluster.RunFor(3 * s_second);
        cluster.Run(program => program.CreateHttpClient("app-n1").GetStringAsync("/ready")).ShouldBe("Healthy");

        cluster.Isolate(apps[0]);
        cluster.RunFor(3 * s_second);

        cluster.Run(async program => (int)(await program.CreateHttpClient("app-n1").GetAsync("/ready")).StatusCode).ShouldBe(503);
    });

    [Theory]
    [InlineData("n9", "n9", "starts the node n9 of the members n9, but the simulated cluster has n1, n2, n3")]
    [InlineData("n1", "n1", "starts the node n1 of the members n1, but")]
    public void Other_members_are_explained(string name, string member, string message) =>
        Fail(Alone(_ => QuorumNode.StartAsync(GetOptions(name, member)))).Message.ShouldContain(message);

    [Fact]
    public void Two_programs_cannot_run_one_node() => Fail((cluster, faults) =>
    {
        cluster.StartProgram("ann", _ => QuorumNode.StartAsync(GetOptions("n1", s_nodes)));
        cluster.StartProgram("bob", _ => QuorumNode.StartAsync(GetOptions("n1", s_nodes)));
        faults.Run();
    }).Message.ShouldContain("ann already runs the node n1");

    [Fact]
    [Trait("Length", "medium")]
    public void Processors_locks_watches_and_leader_services_survive_the_faults() => Summarize((cluster, faults) =>
    {
        var apps = StartAll(cluster, services => services.AddLeaderHostedService<Ticker>().AddHostedService<Follower>());
        List<string> numbers = [];
        cluster.StartProgram("ann", async program =>
        {
            using var http = program.CreateHttpClient([.. apps.Select(app => app.Name)]);
            for (; numbers.Count < 8; await Task.Delay(s_second)) numbers.Add(await http.GetStringAsync("/"));
        });

        faults.Run();

        numbers.Select(int.Parse).ShouldBeInOrder();
        numbers.ShouldBeUnique();
        var last = cluster.Run(program => program.Store.GetAsync("count"))!.Value.ToString();
        foreach (var app in apps)
            app.Run(async program => program.Services.GetServices<IHostedService>().OfType<Follower>().Single().Count).ShouldBe(last);
    }, new() { Seeds = 18 }).Faults.Keys.ShouldBe(
        [SearchFaults.Partitions, SearchFaults.Pauses, SearchFaults.ProgramCrashes, SearchFaults.LostAnswers, SearchFaults.NodeCrashes],
        ignoreOrder: true);

    internal static SimulatedProgram[] StartAll(SimulatedCluster cluster, Action<IServiceCollection>? register = null) =>
        Array.ConvertAll(s_nodes, node => cluster.StartApplication($"app-{node}", async args =>
        {
            var builder = WebApplication.CreateBuilder(args);
            builder.Services.AddActorQuorum(GetOptions(node, s_nodes), quorum => quorum.AddProcessor("count", (transaction, _) =>
            {
                var count = $"{int.Parse(transaction.Get("count")?.ToString() ?? "0", null) + 1}";
                transaction.Put("count", count);
                return count;
            }));
            builder.Services.AddActorQuorumServer().AddHealthChecks().AddActorQuorum();
            register?.Invoke(builder.Services);
            var app = builder.Build();
            app.MapGet("/", async (QuorumNode embedded) => $"{await embedded.EnqueueAsync("count")}");
            app.MapHealthChecks("/ready");
            app.MapActorQuorumDashboard("/quorum").AllowAnonymous();
            app.Run();
        }));

    private static NodeOptions GetOptions(string name, params string[] members) => new()
    {
        Name = name, ClusterName = "shop", DataDirectory = "never-created",
        Members = [.. members.Select((member, index) => new MemberContact(member, $"127.0.0.1:{index + 1}", $"127.0.0.1:{index + 11}"))],
    };

    public sealed class Ticker(QuorumLocks locks, QuorumStore store) : BackgroundService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            await using var held = await locks.AcquireAsync("ticker", cancellationToken: stoppingToken);
            await store.PutAsync("tick", "1", stoppingToken);
        }
    }

    public sealed class Follower(QuorumStore store) : BackgroundService
    {
        public string? Count { get; private set; }

        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            await foreach (var next in store.WatchAsync(StoreRange.Of("count"), fromRevision: 1, stoppingToken))
                Count = next.Changes[^1].Entry?.Value.ToString();
        }
    }
}
