using ActorQuorum.GenericHost;
using ActorQuorum.Replicas;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace ActorQuorum.Node;

/// <summary>
/// The readiness health check of an embedded node, for .NET's generic host and Akka.Hosting. It passes when a linearizable read succeeds
/// within a second.
/// </summary>
internal sealed class ReadyCheck(QuorumNode node) : IHealthCheck
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Checks that the node can reach a leader and has caught up with the log. Other problems of the node make the result degraded, not
    /// unhealthy.
    /// </summary>
    public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        var failureStatus = context.Registration.FailureStatus;
        if (node.Status.GetOwnProblems().FirstOrDefault(problem => problem.Is(ProblemKind.Starting)) is { } start)
            return new(failureStatus, start.ToString());
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(s_timeout);
        try
        {
            // The key is irrelevant: a linearizable read succeeds only if there is a leader and this node has caught up.
            await node.Store.GetAsync("health", Consistency.Linearizable, timeout.Token).ConfigureAwait(false);
            var status = node.Status;
            if (status.GetProblem() is { } problem) return new(failureStatus, problem);
            var role = node.IsLeader ? "This node is the leader." : $"{HostLeaderCheck.FollowerPrefix}{node.Leader?.Name}.";
            var problems = string.Join(' ', status.Problems);

            // Problems that are only advice do not degrade the result.
            return status.GetOwnProblems().Any(each => !each.GetKind().IsAdvice())
                ? HealthCheckResult.Degraded(problems)
                : HealthCheckResult.Healthy($"{role} {problems}".TrimEnd());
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
}

/// <summary>A health check that passes only on the leader.</summary>
internal sealed class LeaderHealthCheck(QuorumNode node) : IHealthCheck
{
    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default) =>
        Task.FromResult(node.IsLeader ? HealthCheckResult.Healthy("This node is the leader.") : new(
            context.Registration.FailureStatus,
            node.Leader is { } leader ? $"{HostLeaderCheck.FollowerPrefix}{leader.Name}." : "There is no leader."));
}
