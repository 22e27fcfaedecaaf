using System.Threading.Channels;
using ActorQuorum.Client;
using ActorQuorum.Locks;
using ActorQuorum.Server.Tests.Clients;
using ActorQuorum.Stores;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace ActorQuorum.Server.Tests.Hosting;

public sealed class ClientHostTests
{
    [Fact]
    public async Task A_leader_service_runs_on_one_replica_and_moves_with_a_higher_token()
    {
        await using var served = await ServedNode.StartAsync();
        var runs = Channel.CreateUnbounded<Run>();
        await using var first = await Replica.StartAsync(served.Connection, Add);
        var one = await runs.Reader.ReadAsync().AsTask().InTime();
        await using var second = await Replica.StartAsync(served.Connection, Add);
        await Eventually.ShouldBeAsync(async () => (await served.Store.RangeAsync(StoreRange.All)).Count == 2, "the second one waits");
        ((await CheckAsync(first)).Status, (await CheckAsync(second)).Status).ShouldBe((HealthStatus.Healthy, HealthStatus.Unhealthy));
        runs.Reader.Count.ShouldBe(0);

        await first.StopAsync().InTime();
        var two = await runs.Reader.ReadAsync().AsTask().InTime();
        await served.Store.DeleteAsync(StoreRange.All).InTime();
        var three = await runs.Reader.ReadAsync().AsTask().InTime();

        new[] { one, two, three }.Select(run => run.Stopping.IsCancellationRequested).ShouldBe([true, true, false]);
        two.Token.ShouldBeInRange(one.Token + 1, three.Token - 1);
        await second.StopAsync().InTime();

        void Add(WebApplicationBuilder builder) => builder.Services.AddSingleton(runs.Writer)
            .AddLeaderHostedService<Worker>("job", new() { TimeToLive = TimeSpan.FromHours(1) }).AddHealthChecks().AddActorQuorumLeader();
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_client_is_healthy_without_a_permission_but_not_without_a_connection()
    {
        await using var served = await ServedNode.StartAsync();
        await served.AddAliceAsync("own/");
        await using var app = await Replica.StartAsync(
            $"{served.Connection};User=alice;Password=a", builder => builder.Services.AddQuorumLocks().AddHealthChecks().AddActorQuorum());
        await (await app.Get<QuorumLocks>().AcquireAsync("own/lock").InTime()).DisposeAsync();
        await Eventually.ShouldBeAsync(async () => (await CheckAsync(app)).Status == HealthStatus.Healthy, "the check passes");

        await served.StopServingAsync();

        (await CheckAsync(app)).Description.ShouldStartWith("cannot connect");
    }

    [Fact]
    public async Task A_missing_quorum_names_the_call_to_add()
    {
        Action<WebApplicationBuilder>[] additions =
        [
            builder => builder.Services.AddLeaderHostedService<Worker>(),
            builder => builder.AddQuorumConfiguration("settings/"),
            builder => builder.Services.AddQuorumRegistration("shop"),
            builder => builder.Services.AddDataProtection().PersistKeysToQuorum(),
        ];
        List<string?> messages = [];

        foreach (var add in additions) messages.Add((await Record.ExceptionAsync(() => Replica.StartAsync(null, add)))?.Message);
        await using var app = await Replica.StartAsync(
            null, builder => builder.Services.AddQuorumLocks().AddHealthChecks().AddActorQuorum());
        messages.AddRange((await CheckAsync(app)).Description, Record.Exception(app.Get<QuorumLocks>)?.Message);

        messages.ShouldAllBe(message => message!.Contains("needs a client or a node. Add builder.AddQuorumClient("));
        (await Should.ThrowAsync<ArgumentException>(Replica.StartAsync("quorum", _ => { })))
            .Message.ShouldContain("ConnectionStrings__quorum");
    }

    [Theory]
    [InlineData("Quorum")]
    [InlineData("Quorum:Endpoints")]
    [InlineData("Quorum:Endpoints:0")]
    public async Task A_section_configures_the_client(string key)
    {
        await using var served = await ServedNode.StartAsync();
        var configuration = new ConfigurationBuilder().AddInMemoryCollection([new(key, served.Address)]).Build();
        await using var services = new ServiceCollection().AddQuorumClient(configuration.GetSection("Quorum")).BuildServiceProvider();

        await services.GetRequiredService<QuorumStore>().PutAsync("a", "1").InTime();

        (await services.GetRequiredService<QuorumClient>().Store.GetAsync("a").InTime()).ShouldNotBeNull();
    }

    [Fact]
    public async Task A_node_that_the_program_has_started_itself_is_found()
    {
        await using var node = await QuorumNode.StartLocalAsync();
        var runs = Channel.CreateUnbounded<Run>();

        await using var app = await Replica.StartAsync(null, builder => builder.Services.AddSingleton(node).AddSingleton(runs.Writer)
            .AddLeaderHostedService<Worker>().AddHealthChecks().AddActorQuorumLeader());

        (await runs.Reader.ReadAsync().AsTask().InTime()).Token.ShouldBe(node.Status.Term);
        (await CheckAsync(app)).Description.ShouldBe("This node is the leader.");
        await app.StopAsync().InTime();
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_leader_service_that_keeps_failing_lets_another_replica_try()
    {
        await using var served = await ServedNode.StartAsync();
        var runs = Channel.CreateUnbounded<Run>();
        var lasting = new QuorumLockOptions { TimeToLive = TimeSpan.FromHours(1) };

        // This replica lacks the channel, so it cannot create the service.
        await using var failing = await Replica.StartAsync(served.Connection, builder => Add(builder.Services));
        await Eventually.ShouldBeAsync(async () => (await served.Store.RangeAsync(StoreRange.All)).Count == 1, "it has the lock");
        await using var working = await Replica.StartAsync(served.Connection, builder => Add(builder.Services.AddSingleton(runs.Writer)));

        (await runs.Reader.ReadAsync().AsTask().InTime()).Stopping.IsCancellationRequested.ShouldBeFalse();

        void Add(IServiceCollection services) => services.AddLeaderHostedService<Worker>("job", lasting);
    }

    [Fact]
    public async Task A_host_that_is_cut_off_stops_without_waiting_for_its_requests()
    {
        await using var served = await ServedNode.StartAsync();
        var runs = Channel.CreateUnbounded<Run>();
        var hour = TimeSpan.FromHours(1);
        await using var app = await Replica.StartAsync($"{served.Address};RequestTimeout=01:00:00", builder => builder.Services
            .Configure<HostOptions>(host => host.ShutdownTimeout = hour).AddSingleton(runs.Writer)
            .AddLeaderHostedService<Worker>("job", new() { TimeToLive = hour })
            .AddQuorumRegistration("shop", new() { TimeToLive = hour, LeaveDelay = TimeSpan.Zero }));
        var client = app.Get<QuorumClient>();
        await runs.Reader.ReadAsync().AsTask().InTime();
        await Eventually.ShouldBeAsync(() => client.State == QuorumClientState.Connected, "the client is connected");

        await served.StopServingAsync();

        await Eventually.ShouldBeAsync(() => client.State == QuorumClientState.CutOff, "the client is cut off");
        await app.StopAsync().InTime();
    }

    private static async Task<HealthReportEntry> CheckAsync(WebApplication app) =>
        (await app.Get<HealthCheckService>().CheckHealthAsync().InTime()).Entries.Single().Value;

    internal sealed record Run(long Token, CancellationToken Stopping);

    internal sealed class Worker(LeaderTerm term, ChannelWriter<Run> runs) : BackgroundService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            runs.TryWrite(new(term.Number, stoppingToken));
            await Task.Delay(Timeout.InfiniteTimeSpan, stoppingToken);
        }
    }
}
