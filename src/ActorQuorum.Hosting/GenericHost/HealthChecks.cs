using ActorQuorum.Stores;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace ActorQuorum.GenericHost;

/// <summary>
/// Passes while the host's node or client can read from a quorum. It is degraded while live settings are rejected, or while the client's
/// endpoints lead to another cluster than the one that it uses.
/// </summary>
internal sealed class HostReadyCheck(HostedQuorum quorum, IServiceProvider services) : IHealthCheck
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(3);

    public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        var result = await CheckQuorumAsync(context, cancellationToken).ConfigureAwait(false);
        if (result.Status != HealthStatus.Healthy) return result;
        if (services.GetService<AddedClient>()?.Final.Home?.Mismatch.Warning is { } mismatch) return HealthCheckResult.Degraded(mismatch);
        if (services.GetService<RefusedSettings>() is not { } refused) return result;
        if (refused.Problem is { } problem) return HealthCheckResult.Degraded($"{problem} See the log.");
        if (refused.Options.IsEmpty) return result;

        // The reasons can quote a value, so only the log has them.
        var names = string.Join(", ", refused.Options.Keys.Select(options => options.Type.Name).Distinct());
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
            // The user needs no permission for that key, but must exist. Every user may ask the leader about a lease.
            await store.Leases.GetAsync(id: 0, cancellationToken).ConfigureAwait(false);
        }
    }
}

/// <summary>Passes while the host's node is the leader. Without a node, it passes while the host runs a leader service.</summary>
internal sealed class HostLeaderCheck(HostedQuorum quorum, IServiceProvider services) : IHealthCheck
{
    /// <summary>How the description of a follower begins.</summary>
    public const string FollowerPrefix = "The leader is ";

    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        if (quorum.Node is { } node) return node.LeaderCheck.CheckHealthAsync(context, cancellationToken);
        var held = services.GetService<HeldLeaderships>() ?? throw new InvalidOperationException(
            "Without a node, AddActorQuorumLeader needs a leader service. Add one with services.AddLeaderHostedService<T>().");
        return Task.FromResult(held.HasAny
            ? HealthCheckResult.Healthy("This replica is the leader.")
            : new(context.Registration.FailureStatus, $"{FollowerPrefix}another replica, or there is none."));
    }
}
