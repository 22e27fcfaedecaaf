using ActorQuorum.GenericHost;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds health checks for the node from <c>AddActorQuorum</c>, or the client from <c>AddQuorumClient</c>.</summary>
public static class QuorumHealthChecksBuilderExtensions
{
    /// <summary>
    /// Adds a readiness check, which is healthy while a majority of the nodes responds within three seconds. An embedded node must also
    /// have caught up with the log. The check is degraded while live settings are invalid.
    /// </summary>
    /// <param name="builder">The health checks builder.</param>
    /// <param name="name">The name of the check.</param>
    /// <param name="failureStatus">The status while the cluster is unavailable; null for <see cref="HealthStatus.Unhealthy"/>.</param>
    /// <param name="tags">The tags of the check; null for <c>ready</c>.</param>
    /// <returns>The same builder.</returns>
    public static IHealthChecksBuilder AddActorQuorum(
        this IHealthChecksBuilder builder, string name = "actorquorum", HealthStatus? failureStatus = null,
        IEnumerable<string>? tags = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        HostedQuorum.AddTo(builder.Services);
        return builder.AddCheck<HostReadyCheck>(name, failureStatus, tags ?? ["ready"]);
    }

    /// <summary>Adds a check that is healthy only on the leader, for example to make a load balancer route requests to it.</summary>
    /// <remarks>
    /// In a host without a node, the check is healthy while this replica runs a leader service. It fails on all other replicas, so map it
    /// to a separate endpoint.
    /// </remarks>
    /// <param name="builder">The health checks builder.</param>
    /// <param name="name">The name of the check.</param>
    /// <param name="failureStatus">The status on the other replicas; null for <see cref="HealthStatus.Unhealthy"/>.</param>
    /// <param name="tags">The tags of the check; null for <c>leader</c>.</param>
    /// <returns>The same builder.</returns>
    public static IHealthChecksBuilder AddActorQuorumLeader(
        this IHealthChecksBuilder builder, string name = "actorquorum-leader", HealthStatus? failureStatus = null,
        IEnumerable<string>? tags = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        FollowerProbeLogger.AddTo(builder.Services);
        HostedQuorum.AddTo(builder.Services);
        return builder.AddCheck<HostLeaderCheck>(name, failureStatus, tags ?? ["leader"]);
    }
}
