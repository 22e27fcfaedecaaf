using ActorQuorum.GenericHost;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds health checks for the node registered with <c>AddActorQuorum</c>.</summary>
public static class QuorumHealthChecksBuilderExtensions
{
    /// <summary>
    /// Adds a readiness check, which is healthy while this node can reach a leader and has caught up with the log.
    /// </summary>
    /// <param name="builder">The health checks builder.</param>
    /// <param name="name">The name of the check.</param>
    /// <param name="failureStatus">The status while the node cannot serve requests; null for <see cref="HealthStatus.Unhealthy"/>.</param>
    /// <param name="tags">The tags of the check; null for <c>ready</c>.</param>
    /// <returns>The same builder.</returns>
    public static IHealthChecksBuilder AddActorQuorum(
        this IHealthChecksBuilder builder, string name = "actorquorum", HealthStatus? failureStatus = null,
        IEnumerable<string>? tags = null) =>
        builder.AddCheck<ReadyCheck>(name, failureStatus, tags ?? ["ready"]);

    /// <summary>Adds a check that is healthy only on the leader, for example to make a load balancer route requests to it.</summary>
    /// <remarks>The check fails on all other nodes, so map it to a separate endpoint (docs/dotnet/embed.md).</remarks>
    /// <param name="builder">The health checks builder.</param>
    /// <param name="name">The name of the check.</param>
    /// <param name="failureStatus">The status on the other nodes; null for <see cref="HealthStatus.Unhealthy"/>.</param>
    /// <param name="tags">The tags of the check; null for <c>leader</c>.</param>
    /// <returns>The same builder.</returns>
    public static IHealthChecksBuilder AddActorQuorumLeader(
        this IHealthChecksBuilder builder, string name = "actorquorum-leader", HealthStatus? failureStatus = null,
        IEnumerable<string>? tags = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        FollowerProbeLogger.AddTo(builder.Services);
        return builder.AddCheck<LeaderHealthCheck>(name, failureStatus, tags ?? ["leader"]);
    }
}
