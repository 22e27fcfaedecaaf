using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Tests.GenericHost;

public sealed class FollowerProbeTests
{
    [Fact]
    public async Task A_leader_probe_on_a_follower_logs_no_error_but_other_failed_checks_do()
    {
        await using var cluster = await LocalCluster.StartAsync(3);
        await Eventually.ShouldBeAsync(
            async () =>
            {
                var (log, services) = (new RecordingLoggers(), new ServiceCollection());
                services.AddLogging().AddSingleton<ILoggerFactory>(log).AddSingleton(cluster.Nodes.First(node => !node.IsLeader));
                services.AddHealthChecks().AddActorQuorumLeader().AddCheck("disk", () => HealthCheckResult.Unhealthy("full"));
                await using var provider = services.BuildServiceProvider();
                var probe = (await provider.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries["actorquorum-leader"];
                if (!probe.Description!.StartsWith("The leader is n", StringComparison.Ordinal)) return false;

                probe.Status.ShouldBe(HealthStatus.Unhealthy);
                log.VisibleLines.ShouldHaveSingleItem().ShouldStartWith("Error: Health check disk ");
                return true;
            },
            "a follower knows its leader");
    }
}
