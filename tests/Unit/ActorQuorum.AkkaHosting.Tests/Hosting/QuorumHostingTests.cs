using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace ActorQuorum.AkkaHosting.Tests.Hosting;

public sealed class QuorumHostingTests
{
    [Fact]
    public async Task An_actor_system_uses_the_node_in_its_host_and_receives_role_changes()
    {
        await using var quorum = new InMemoryCluster(1);
        var roleChange = new TaskCompletionSource<RoleChanged>(TaskCreationOptions.RunContinuationsAsynchronously);
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddActorQuorum(quorum.Options("n1"));
        builder.Services.AddAkka("shop", akka => akka.AddHocon("akka.loglevel = OFF", HoconAddMode.Prepend)
            .WithQuorum()
            .WithActors((system, _) =>
                system.EventStream.Subscribe(system.ActorOf(Props.Create(() => new Listener(roleChange))), typeof(RoleChanged))));
        using var host = builder.Build();

        await host.StartAsync().InTime();

        (await roleChange.Task.InTime()).Role.IsLeader.ShouldBeTrue();
        await host.StopAsync().InTime();
        host.Services.GetRequiredService<QuorumNode>().Completion.IsCompletedSuccessfully.ShouldBeTrue();
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task Health_checks_report_readiness_and_leadership()
    {
        await using var quorum = await InMemoryCluster.StartAsync(3, electionTimeout: Leadership.SteadyTimeout);
        IHost[] hosts = [.. await Task.WhenAll(quorum.Nodes.Select(StartAsync))];
        var leader = await Leadership.LeaderAsync(quorum.Nodes);
        foreach (var (node, host) in quorum.Nodes.Zip(hosts))
            await ShouldBecomeAsync(host, HealthStatus.Healthy, node == leader ? HealthStatus.Healthy : HealthStatus.Unhealthy);

        foreach (var other in quorum.Nodes.Skip(1)) await other.StopAsync();
        await ShouldBecomeAsync(hosts[0], HealthStatus.Unhealthy, HealthStatus.Unhealthy);
        foreach (var host in hosts)
        {
            await host.StopAsync().InTime();
            host.Dispose();
        }

        static async Task<IHost> StartAsync(QuorumNode node)
        {
            var builder = Host.CreateEmptyApplicationBuilder(null);
            builder.Services.AddHealthChecks();
            builder.Services.AddAkka("shop", akka => akka.AddHocon("akka.loglevel = OFF", HoconAddMode.Prepend)
                .WithQuorum(node).WithQuorumReadinessCheck().WithQuorumLeaderCheck());
            var host = builder.Build();
            await host.StartAsync().InTime();
            return host;
        }

        // Poll, because a health check times out after one second, which a busy machine can exceed.
        static Task ShouldBecomeAsync(IHost host, HealthStatus ready, HealthStatus leaderStatus) => Eventually.ShouldBeAsync(
            async () =>
            {
                var report = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync().InTime();
                return (report.Entries["quorum"].Status, report.Entries["quorum-leader"].Status) == (ready, leaderStatus);
            },
            $"the readiness check is {ready} and the leader check is {leaderStatus}");
    }

    private sealed class Listener : ReceiveActor
    {
        public Listener(TaskCompletionSource<RoleChanged> roleChange) => Receive<RoleChanged>(changed =>
        {
            if (changed.Role.IsLeader) roleChange.TrySetResult(changed);
        });
    }
}
