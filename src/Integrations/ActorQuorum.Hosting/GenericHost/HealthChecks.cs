using ActorQuorum.Stores;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace ActorQuorum.GenericHost;

/// <summary>
/// The readiness health check of a host. It is healthy while the host's embedded node or client can perform a linearizable read. It is
/// degraded while the configuration that is stored in the cluster is invalid, or while the client's endpoints point to a different cluster
/// than the one it first connected to.
/// </summary>
internal sealed class HostReadyCheck(HostedQuorum quorum, IServiceProvider services) : IHealthCheck
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(3);

    public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        var result = await CheckQuorumAsync(context, cancellationToken).ConfigureAwait(false);
        if (result.Status != HealthStatus.Healthy) return result;

        // Home is the cluster that the client is pinned to. It has a warning while the configured endpoints lead to another cluster.
        if (services.GetService<ClientRegistration>()?.EffectiveOptions.Home?.Mismatch.Warning is { } mismatch)
            return HealthCheckResult.Degraded(mismatch);
        if (services.GetService<RejectedSettings>() is not { } rejected) return result;
        if (rejected.Problem is { } problem) return HealthCheckResult.Degraded($"{problem} See the log.");
        if (rejected.Options.IsEmpty) return result;

        // A validation message can quote a secret value, so the messages appear only in the log.
        var names = string.Join(", ", rejected.Options.Keys.Select(options => options.Type.Name).Distinct());
        return HealthCheckResult.Degraded($"The settings for {names} are invalid, so the last valid ones stay in use. See the log.");
    }

    private async Task<HealthCheckResult> CheckQuorumAsync(HealthCheckContext context, CancellationToken cancellationToken)
    {
        if (quorum.Node is { } node) return await node.ReadyCheck.CheckHealthAsync(context, cancellationToken).ConfigureAwait(false);
        try
        {
            var store = quorum.GetClient("The health check AddActorQuorum").OpenProbe(s_timeout);
            await ProbeAsync(store, cancellationToken).ConfigureAwait(false);
        }
        catch (QuorumException error)
        {
            return new(context.Registration.FailureStatus, error.Message);
        }

        return HealthCheckResult.Healthy("The cluster is available.");
    }

    private static async Task ProbeAsync(QuorumStore store, CancellationToken cancellationToken)
    {
        try
        {
            await store.GetAsync("health", Consistency.Linearizable, cancellationToken).ConfigureAwait(false);
        }
        catch (QuorumException error) when (error.IsKeyDenied)
        {
            // The check must not require permission to read that key. A lease lookup also reaches the leader, and any authenticated user
            // may make it.
            await store.Leases.GetAsync(id: 0, cancellationToken).ConfigureAwait(false);
        }
    }
}

/// <summary>
/// The leader health check of a host. With an embedded node, it is healthy while that node is the Raft leader. Otherwise, it is healthy
/// while the host holds the lock of a service that was added with <c>AddLeaderHostedService</c>.
/// </summary>
internal sealed class HostLeaderCheck(HostedQuorum quorum, IServiceProvider services) : IHealthCheck
{
    /// <summary>
    /// The start of a follower's health description, by which <see cref="FollowerProbeLogger"/> recognizes the log entry.
    /// </summary>
    public const string FollowerPrefix = "The leader is ";

    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        if (quorum.Node is { } node) return node.LeaderCheck.CheckHealthAsync(context, cancellationToken);
        var held = services.GetService<HeldLeaderships>() ?? throw new InvalidOperationException(
            "Without a node, AddActorQuorumLeader needs a leader service. Add one with services.AddLeaderHostedService<T>(name).");
        return Task.FromResult(held.HasAny
            ? HealthCheckResult.Healthy("This replica is the leader.")
            : new(context.Registration.FailureStatus, $"{FollowerPrefix}another replica, or there is none."));
    }
}
