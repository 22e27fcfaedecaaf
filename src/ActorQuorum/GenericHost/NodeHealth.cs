using ActorQuorum.NodeState;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace ActorQuorum.GenericHost;

/// <summary>The health check logic shared by the hosting integrations.</summary>
internal static class NodeHealth
{
    /// <summary>How the description of a follower begins.</summary>
    public const string FollowerPrefix = "The leader is ";

    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(1);

    /// <summary>Checks that the node can reach a leader and has caught up with the log.</summary>
    public static async Task<HealthCheckResult> CheckReadyAsync(
        QuorumNode node, HealthStatus failureStatus, CancellationToken cancellationToken)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(s_timeout);
        try
        {
            // The key is irrelevant: a linearizable read succeeds only if there is a leader and this node has caught up.
            await node.Store.GetAsync("health", Consistency.Linearizable, timeout.Token).ConfigureAwait(false);
            if (node.Status.GetProblem() is { } problem) return new(failureStatus, problem);
            return HealthCheckResult.Healthy(node.IsLeader ? "This node is the leader." : $"{FollowerPrefix}{node.Leader?.Name}.");
        }
        catch (QuorumException error)
        {
            return new(failureStatus, error.Message);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return new(
                failureStatus,
                node.Status.GetProblem() ?? $"No leader has confirmed the state of this node within {s_timeout.TotalSeconds} s.");
        }
    }

    public static HealthCheckResult CheckLeader(QuorumNode node, HealthStatus failureStatus) =>
        node.IsLeader ? HealthCheckResult.Healthy("This node is the leader.")
        : new(failureStatus, node.Leader is { } leader ? $"{FollowerPrefix}{leader.Name}." : "There is no leader.");
}
