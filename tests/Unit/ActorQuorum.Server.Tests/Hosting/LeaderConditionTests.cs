using System.Threading.Channels;
using ActorQuorum.GenericHost;
using ActorQuorum.Server.Tests.Clients;
using ActorQuorum.Stores;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using static ActorQuorum.Server.Tests.Clients.StoreConditionTests;

namespace ActorQuorum.Server.Tests.Hosting;

/// <summary>A leader service's condition is false by the time that its successor starts.</summary>
public sealed class LeaderConditionTests
{
    private readonly Channel<LeaderTerm> _terms = Channel.CreateUnbounded<LeaderTerm>();

    [Fact]
    public async Task The_condition_of_a_named_service_ends_with_its_lock()
    {
        await using var served = await ServedNode.StartAsync();
        await using var app = await Replica.StartAsync(served.Connection, builder => Add(builder, "job"));
        var first = await NextTermAsync();
        (await CommitsAsync(app.Get<QuorumStore>(), first.StillHeld)).ShouldBeTrue();

        await served.Store.DeleteAsync(StoreRange.StartingWith("job/")).InTime();
        var second = await NextTermAsync();

        (await CommitsAsync(app.Get<QuorumStore>(), first.StillHeld)).ShouldBeFalse();
        (await CommitsAsync(app.Get<QuorumStore>(), second.StillHeld)).ShouldBeTrue();
        await app.StopAsync().InTime();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_condition_of_a_Raft_leader_ends_before_its_successor_writes(bool wasUsed)
    {
        await using var served = await ServedNode.StartAsync();
        var former = new NodeInTerm(served.Node) { Term = served.Node.Status.Term + 100 };
        var condition = new RaftTermFence(former, former.Term).Condition;
        if (wasUsed) (await CommitsAsync(served.Store, condition)).ShouldBeTrue();
        former.Term++;

        await using var app = await Replica.StartAsync(null, builder => Add(builder, name: null).AddSingleton(served.Node));
        var term = await NextTermAsync();

        (await CommitsAsync(served.Store, condition)).ShouldBeFalse();
        (await served.Store.CountAsync(StoreRange.StartingWith("actorquorum/")).InTime()).ShouldBe(0);
        (await CommitsAsync(served.Store, term.StillHeld)).ShouldBeTrue();
        (await CommitsAsync(served.Store, condition)).ShouldBeFalse();

        // Another service of the same term neither invalidates the condition nor gets a false one.
        var sibling = new RaftTermFence(served.Node, term.Number);
        await sibling.DeleteOtherMarkerAsync(CancellationToken.None).InTime();
        (await CommitsAsync(served.Store, sibling.Condition)).ShouldBeTrue();
        (await CommitsAsync(served.Store, term.StillHeld)).ShouldBeTrue();
        await app.StopAsync().InTime();
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_former_Raft_leader_cannot_write_through_its_successor()
    {
        await using var cluster = await InMemoryCluster.StartAsync(3, electionTimeout: Leadership.SteadyTimeout);
        var leader = await cluster.LeaderAsync();
        List<WebApplication> apps = [];
        foreach (var node in cluster.Nodes) apps.Add(await Replica.StartAsync(null, builder => Add(builder, null).AddSingleton(node)));
        var first = await NextTermAsync();
        (await CommitsAsync(leader.Store, first.StillHeld)).ShouldBeTrue();

        (await leader.HandOverAsync(TimeSpan.FromSeconds(30)).InTime()).ShouldBeTrue();
        var second = await NextTermAsync();

        (await CommitsAsync(leader.Store, first.StillHeld)).ShouldBeFalse();
        (await CommitsAsync(leader.Store, second.StillHeld)).ShouldBeTrue();
        foreach (var app in apps)
        {
            await app.StopAsync().InTime();
            await app.DisposeAsync();
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Leases_can_be_injected(bool isEmbedded)
    {
        await using var served = await ServedNode.StartAsync();
        await using var app = await Replica.StartAsync(isEmbedded ? Replica.Embedded : served.Connection, _ => { });

        await using (var lease = await app.Get<QuorumLeases>().HoldAsync(TimeSpan.FromHours(1)).InTime())
            (await app.Get<QuorumStore>().Leases.ListAsync().InTime()).ShouldBe([lease.Id]);

        await app.StopAsync().InTime();
    }

    private Task<LeaderTerm> NextTermAsync() => _terms.Reader.ReadAsync().AsTask().InTime();

    private IServiceCollection Add(WebApplicationBuilder builder, string? name) =>
        builder.Services.AddSingleton(_terms.Writer).AddLeaderHostedService<Worker>(name, new() { TimeToLive = TimeSpan.FromHours(1) });

    private sealed class Worker(LeaderTerm term, ChannelWriter<LeaderTerm> terms) : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) => terms.WriteAsync(term, stoppingToken).AsTask();
    }

    private sealed class NodeInTerm(IQuorumNode node) : WrappedNode(node)
    {
        public long Term { get; set; }

        public override NodeStatus Status => base.Status with { Term = Term };
    }
}
