using ActorQuorum.Server.Tests.Clients;
using ActorQuorum.Stores;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ActorQuorum.Server.Tests.Hosting;

/// <summary>A host leaves its cluster in order, although another service, such as a web server, has used up the shutdown timeout.</summary>
public sealed class ShutdownTimeoutTests
{
    private static readonly CancellationToken s_expired = new(canceled: true);
    private static readonly TimeSpan s_hour = TimeSpan.FromHours(1);

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_node_transfers_its_leadership_and_the_host_stops_without_an_error()
    {
        await using var cluster = new InMemoryCluster(3) { ElectionTimeout = TimeSpan.FromSeconds(2) };
        var apps = await Task.WhenAll(Enumerable.Range(1, 3)
            .Select(number => Replica.StartAsync(null, builder => builder.Services.AddActorQuorum(cluster.Options($"n{number}")))));
        var nodes = Array.ConvertAll(apps, app => app.Get<QuorumNode>());
        await Task.WhenAll(nodes.Select(node => node.Store.PutAsync("ready", ""))).InTime();
        var leader = Array.FindIndex(nodes, node => node.IsLeader);

        await apps[leader].StopAsync(s_expired).InTime();

        nodes[leader].Completion.IsCompletedSuccessfully.ShouldBeTrue();
        nodes.Where((_, index) => index != leader).ShouldContain(node => node.IsLeader);
        foreach (var app in apps) await app.DisposeAsync();
    }

    [Fact]
    public async Task A_leader_service_finishes_and_releases_its_lock()
    {
        await using var served = await ServedNode.StartAsync();
        var progress = new Progress();
        await using var app = await Replica.StartAsync(served.Connection, builder => builder.Services
            .AddSingleton(progress).AddLeaderHostedService<LastWords>("job", new() { TimeToLive = s_hour }));
        await progress.Started.Task.InTime();

        await app.StopAsync(s_expired).InTime();

        progress.HasFinished.ShouldBeTrue();
        (await served.Store.RangeAsync(StoreRange.StartingWith("job/")).InTime()).Entries.ShouldBeEmpty();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_leader_service_finishes_before_its_node_stops(bool stopsConcurrently)
    {
        var progress = new Progress();
        await using var app = await Replica.StartAsync(Replica.Embedded, builder => builder.Services
            .Configure<HostOptions>(host => host.ServicesStopConcurrently = stopsConcurrently)
            .AddSingleton(progress).AddLeaderHostedService<LastWords>());
        await progress.Started.Task.InTime();

        await app.StopAsync(stopsConcurrently ? CancellationToken.None : s_expired).InTime();

        progress.HasFinished.ShouldBeTrue();
    }

    [Fact]
    public async Task A_replica_removes_its_registration()
    {
        await using var served = await ServedNode.StartAsync();
        await using var app = await Replica.StartAsync(
            served.Connection, builder => builder.Services.AddQuorumRegistration("shop", new() { TimeToLive = s_hour }));
        await Eventually.ShouldBeAsync(async () => (await served.Store.RangeAsync(StoreRange.All)).Count == 1, "it is registered");

        await app.StopAsync(s_expired).InTime();

        (await served.Store.RangeAsync(StoreRange.All).InTime()).Entries.ShouldBeEmpty();
    }

    private sealed class Progress
    {
        public TaskCompletionSource Started { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public bool HasFinished { get; set; }
    }

    /// <summary>Needs the store for a while after its cancellation.</summary>
    private sealed class LastWords(Progress progress, QuorumStore store) : BackgroundService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            progress.Started.SetResult();
            await Task.Delay(Timeout.InfiniteTimeSpan, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            for (var i = 0; i < 20; i++) await store.PutAsync("progress", $"{i}", CancellationToken.None);
            progress.HasFinished = true;
        }
    }
}
