using Akka.Hosting;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace ActorQuorum.AkkaHosting;

/// <summary>Adapts a node health check to Akka.Hosting's health check interface.</summary>
internal sealed class QuorumHealthCheck(Func<QuorumNode, IHealthCheck> create) : IAkkaHealthCheck
{
    public Task<HealthCheckResult> CheckHealthAsync(AkkaHealthCheckContext context, CancellationToken cancellationToken = default) =>
        create(QuorumSetup.GetNode(context.ActorSystem)).CheckHealthAsync(new() { Registration = context.Registration }, cancellationToken);
}
