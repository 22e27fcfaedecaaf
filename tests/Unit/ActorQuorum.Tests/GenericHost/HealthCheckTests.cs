using ActorQuorum.Node;
using ActorQuorum.Replicas;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace ActorQuorum.Tests.GenericHost;

public sealed class HealthCheckTests
{
    [Fact]
    [Trait("Length", "medium")]
    public async Task A_node_is_ready_while_it_reaches_a_leader_and_only_one_node_is_the_leader()
    {
        await using var cluster = new InMemoryCluster(3) { ElectionTimeout = Leadership.SteadyTimeout };
        ServiceProvider[] providers = [.. new[] { "n1", "n2", "n3" }.Select(name =>
        {
            var services = new ServiceCollection().AddLogging().AddActorQuorum(cluster.Options(name));
            services.AddHealthChecks().AddActorQuorum().AddActorQuorumLeader();
            return services.BuildServiceProvider();
        })];
        QuorumNode[] nodes = [.. providers.Select(provider => provider.GetRequiredService<QuorumNode>())];
        var leader = await Leadership.LeaderAsync(nodes);

        // A node is ready only if it can read within a second, which a busy machine can prevent for a while.
        HealthReport[] reports = [];
        await Eventually.ShouldBeAsync(
            async () => (reports = await Task.WhenAll(providers.Select(CheckAsync)))
                .All(report => report.Entries["actorquorum"].Status == HealthStatus.Healthy),
            "all nodes are ready");
        reports.Select(report => report.Entries["actorquorum-leader"].Status == HealthStatus.Healthy)
            .ShouldBe(nodes.Select(node => node == leader));
        reports[Array.FindIndex(nodes, node => node != leader)].Entries["actorquorum-leader"].Description
            .ShouldBe($"The leader is {leader.Status.Self.Name}.");

        // One node out of three is not a quorum.
        foreach (var node in nodes.Where(node => node != leader)) await node.StopAsync();
        await Eventually.ShouldBeAsync(() => !leader.IsLeader, "the leader steps down");
        var reportWithoutQuorum = await CheckAsync(providers[Array.IndexOf(nodes, leader)]);
        reportWithoutQuorum.Entries.Select(entry => entry.Value.Status).ShouldBe([HealthStatus.Unhealthy, HealthStatus.Unhealthy]);
        reportWithoutQuorum.Entries["actorquorum"].Description.ShouldBe("No leader has confirmed the state of this node within 1 s.");
        foreach (var provider in providers) await provider.DisposeAsync();
    }

    [Fact]
    public async Task A_problem_degrades_a_node_but_leaves_it_in_service()
    {
        await using var node = await QuorumNode.StartLocalAsync();
        node.Problems.Set(new(ProblemKind.LostValues, "A value is lost.", "Restore it."));

        var check = new ReadyCheck(node);
        var context = new HealthCheckContext { Registration = new("ready", check, HealthStatus.Unhealthy, tags: null) };
        HealthCheckResult result = default;
        await Eventually.ShouldBeAsync(
            async () => (result = await check.CheckHealthAsync(context)).Status != HealthStatus.Unhealthy,
            "the node reads within a second");

        (result.Status, result.Description).ShouldBe((HealthStatus.Degraded, "A value is lost. Restore it."));
    }

    private static Task<HealthReport> CheckAsync(IServiceProvider provider) =>
        provider.GetRequiredService<HealthCheckService>().CheckHealthAsync().InTime();
}
