using ActorQuorum.GenericHost;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds health checks for the node from <c>AddActorQuorum</c>, or the client from <c>AddQuorumClient</c>.</summary>
public static class QuorumHealthChecksBuilderExtensions
{
    /// <summary>
    /// Adds a readiness check, which is healthy while a quorum answers the client. A node must also have caught up with the log.
    /// </summary>
    /// <param name="builder">The health checks builder.</param>
    /// <param name="name">The name of the check.</param>
    /// <param name="failureStatus">The status while the node cannot serve requests; null for <see cref="HealthStatus.Unhealthy"/>.</param>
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
    /// Without a node, the leader is a replica that runs a leader service. The check fails on all others, so map it to a separate endpoint.
    /// </remarks>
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
        HostedQuorum.AddTo(builder.Services);
        return builder.AddCheck<HostLeaderCheck>(name, failureStatus, tags ?? ["leader"]);
    }
}
