using System.Net;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Hosting;
using ActorQuorum.TestKit.Searches;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using static ActorQuorum.Api.Tests.Partitions.SearchTests;

namespace ActorQuorum.Api.Tests.Partitions;

/// <summary>An application runs from its own Main, and other programs call its endpoints.</summary>
public sealed class ApplicationTests
{
    private static readonly TimeSpan s_second = TimeSpan.FromSeconds(1);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Main_continues_after_a_graceful_stop_but_not_after_a_kill(bool blocks) => Script(cluster =>
    {
        List<string> steps = [];
        var web = cluster.StartApplication("web", async args =>
        {
            await Task.Yield();
            var app = WebApplication.Create(args);
            app.MapGet("/", () => "hello");
            if (blocks) app.Run();
            else await app.RunAsync();
            steps.Add("stopped");
        });
        Get(cluster, "web").ShouldBe("hello");

        cluster.Crash(web);
        Should.Throw<HttpRequestException>(() => Get(cluster, "web")).Message.ShouldContain("refused");
        cluster.Restart(web);
        cluster.RunUntil(() => web.IsCompleted, "it has started");
        Get(cluster, "web").ShouldBe("hello");
        steps.ShouldBeEmpty();

        cluster.Stop(web);
        cluster.RunUntil(() => !web.IsRunning, "it has stopped");
        steps.ShouldBe(["stopped"]);
    });

    [Fact]
    public void A_blocked_Main_does_not_keep_its_cluster_in_memory()
    {
        WeakReference? first = null;
        FaultSearch.Run((cluster, faults) =>
        {
            first ??= new(cluster);
            cluster.StartApplication("web", async args => WebApplication.Create(args).Run());
            faults.Run();
        }, Quick with { Seeds = 2 });

        GC.Collect();
        GC.WaitForPendingFinalizers();
        GC.Collect();
        first!.IsAlive.ShouldBeFalse();
    }

    [Fact]
    public void A_host_with_actors_can_fail_to_start() => Script(cluster =>
    {
        var web = cluster.StartApplication("web", args =>
        {
            var builder = WebApplication.CreateBuilder(args);
            builder.Services.AddAkka("shop", _ => { }).AddHostedService<Cancelled>();
            Should.Throw<OperationCanceledException>(() => builder.Build().Run());
            return Task.CompletedTask;
        });

        cluster.RunUntil(() => !web.IsRunning, "Main has returned");

        web.IsCompleted.ShouldBeTrue();
    });

    [Fact]
    public void A_request_keeps_its_body_and_headers() => Script(cluster =>
    {
        Start(cluster, "web", app => app.MapPost("/orders/{id}", (int id, Order order, HttpRequest request) =>
            Results.Created(
                $"/orders/{id}",
                new Order($"{order.Item} for {request.Headers["X-User"]} at {request.HttpContext.Connection.RemoteIpAddress}"))));

        cluster.Run(async program =>
        {
            using var http = program.CreateHttpClient("web");
            http.DefaultRequestHeaders.Add("X-User", "ann");
            using var response = await http.PostAsJsonAsync("/orders/7", new Order("tea"));
            response.StatusCode.ShouldBe(HttpStatusCode.Created);
            $"{response.Headers.Location}".ShouldBe("/orders/7");
            (await response.Content.ReadFromJsonAsync<Order>()).ShouldBe(new("tea for ann at 127.0.0.1"));
        });
    });

    [Fact]
    public void A_stop_finishes_open_requests_and_a_kill_breaks_them() => Script(cluster =>
    {
        var web = Start(cluster, "web", app => app.MapGet("/", async () =>
        {
            await Task.Delay(2 * s_second);
            return "done";
        }));

        Interrupt(cluster.Stop).IsCompletedSuccessfully.ShouldBeTrue();
        cluster.Restart(web);
        Interrupt(cluster.Crash).Exception!.InnerException.ShouldBeOfType<HttpRequestException>().Message.ShouldContain("reset");

        Task Interrupt(Action<SimulatedProgram> fault)
        {
            cluster.RunUntil(() => web.IsCompleted, "it has started");
            var request = cluster.Run(async program => program.CreateHttpClient("web").GetStringAsync("/"));
            cluster.RunFor(s_second);
            fault(web);
            cluster.RunUntil(() => request.IsCompleted && !web.IsRunning, "the request has ended");
            return request;
        }
    });

    [Fact]
    public void A_caller_that_gives_up_aborts_its_request() => Script(cluster =>
    {
        var aborted = CancellationToken.None;
        Start(cluster, "web", app => app.MapGet("/", (CancellationToken token) => Task.Delay(Timeout.Infinite, aborted = token)));

        Should.Throw<TaskCanceledException>(() => cluster.Run(program => program.CreateHttpClient("web").GetAsync("/"), 101));

        cluster.RunUntil(() => aborted.IsCancellationRequested, "the endpoint is told");
    });

    [Fact]
    public void Requests_go_to_all_running_replicas() => Script(cluster =>
    {
        string[] names = ["web1", "web2", "web3"];
        var replicas = Array.ConvertAll(names, name => Start(cluster, name, app => app.MapGet("/", () => name)));
        cluster.RunUntil(() => replicas.All(replica => replica.IsCompleted), "they have started");
        cluster.Crash(replicas[0]);

        Enumerable.Range(0, 20).Select(_ => Get(cluster, names)).Distinct().ShouldBe(["web2", "web3"], ignoreOrder: true);
        cluster.Pause(replicas[1], 30 * s_second);
        Enumerable.Range(0, 10).Select(_ => Get(cluster, names)).Distinct().ShouldBe(["web3"]);
    });

    [Fact]
    public void One_application_finds_and_calls_another() => Script(cluster =>
    {
        Start(cluster, "stock1", app => app.MapGet("/", () => "7 left"), services => services.AddQuorumRegistration("stock"));
        Start(
            cluster, "shop", app => app.MapGet("/", (IHttpClientFactory http) => http.CreateClient().GetStringAsync("http://stock/")),
            services => services.AddQuorumDiscovery().ConfigureHttpClientDefaults(http => http.AddServiceDiscovery()));
        cluster.RunFor(2 * s_second);

        Get(cluster, "shop").ShouldBe("7 left");
    });

    [Fact]
    public void An_unknown_host_is_explained() => Script(cluster =>
    {
        Start(cluster, "web", _ => { });
        Should.Throw<InvalidOperationException>(() => Get(cluster, "wbe")).Message.ShouldContain("'wbe', but the simulation has only web");
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_exception_in_an_endpoint_fails_a_search(bool hasHandler) => Fail((cluster, faults) =>
    {
        Start(cluster, "web", app =>
        {
            if (hasHandler) app.UseExceptionHandler(errors => errors.Run(context => context.Response.WriteAsync("sorry")));
            app.MapGet("/", string () => throw new FormatException("no number"));
        });
        cluster.StartProgram("ann", program => program.CreateHttpClient("web").GetAsync("/"));
        faults.Run();
    }).Message.Split('\n')[0].ShouldMatch(@"web threw .*ApplicationTests.cs:line \d+.*no number");

    [Fact]
    [Trait("Length", "medium")]
    public void A_search_finds_an_endpoint_that_counts_a_retry_twice()
    {
        Fail((cluster, faults) => Deposit(cluster, faults, isCorrect: false), new()).InnerException.ShouldBeOfType<ShouldAssertException>();
        FaultSearch.Run((cluster, faults) => Deposit(cluster, faults, isCorrect: true), new() { Seeds = 15 });

        static void Deposit(SimulatedCluster cluster, SeededFaults faults, bool isCorrect)
        {
            foreach (var name in new[] { "web1", "web2" })
            {
                Start(cluster, name, app => app.MapPost("/deposits/{id}", (string id, QuorumStore store) =>
                    store.PutAsync($"deposits/{(isCorrect ? id : Random.Shared.Next())}", id)));
            }

            cluster.StartProgram("ann", async program =>
                (await program.CreateHttpClient("web1", "web2").PostAsync("/deposits/1", null)).EnsureSuccessStatusCode());
            faults.Run();
            cluster.Run(program => program.Store.CountAsync(StoreRange.StartingWith("deposits/"))).ShouldBe(1);
        }
    }

    internal static void Script(Action<SimulatedCluster> test) => SimulatedCluster.Replay(1, seed => new(nodes: 3, seed), cluster =>
    {
        cluster.RunUntilConverged();
        test(cluster);
        cluster.Warnings.ShouldBeEmpty();
    });

    internal static string Get(SimulatedCluster cluster, params string[] replicas) =>
        cluster.Run(program => program.CreateHttpClient(replicas).GetStringAsync("/"));

    private static SimulatedProgram Start(
        SimulatedCluster cluster, string name, Action<WebApplication> map, Action<IServiceCollection>? register = null) =>
        cluster.StartApplication(name, args =>
        {
            var builder = WebApplication.CreateBuilder(args);
            builder.AddQuorumClient("quorum");
            register?.Invoke(builder.Services);
            var app = builder.Build();
            map(app);
            return app.RunAsync();
        });

    public sealed record Order(string Item);

    public sealed class Cancelled : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => throw new OperationCanceledException();

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
