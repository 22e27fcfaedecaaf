using ActorQuorum.Journals.ScaleOut;
using Akka.Actor;
using Akka.Persistence;

namespace ActorQuorum.AkkaHosting.Persistence.Access;

/// <summary>Implements the Akka.Persistence health check of the journal and snapshot store plugins.</summary>
internal static class PluginHealth
{
    /// <summary>Longer than an election, but shorter than Akka's own timeout, which would report no cause.</summary>
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Reads one key from each of the journal's clusters, which verifies the quorum and the permissions. If only some clusters fail, the
    /// result is degraded rather than unhealthy, so that a readiness probe does not take every process out of service because of one
    /// cluster.
    /// </summary>
    public static async Task<PersistenceHealthCheckResult> CheckAsync(
        ActorSystem system, PluginSettings settings, Task<PersistenceHealthCheckResult> circuitBreakerCheck,
        CancellationToken cancellationToken)
    {
        var result = await circuitBreakerCheck.ConfigureAwait(false);
        try
        {
            var router = PluginConnections.Of(system).GetRouter(settings.KeyPrefix);
            var clusters = await JournalStatusPoll.RunAsync(router, s_timeout, cancellationToken).ConfigureAwait(false);
            var problems = clusters.Select(cluster => cluster.Problem).OfType<QuorumException>().ToList();
            if (problems.Count == 0) return result;
            var status = problems.Count < clusters.Count ? PersistenceHealthStatus.Degraded : PersistenceHealthStatus.Unhealthy;
            return Fail(status, string.Join(" ", problems.Select(problem => $"{problem.Message.TrimEnd('.')}.")), problems[0]);
        }
        catch (Exception e) when (e is QuorumException or OperationCanceledException)
        {
            return Fail(PersistenceHealthStatus.Unhealthy, e.Message, e as QuorumException);
        }

        PersistenceHealthCheckResult Fail(PersistenceHealthStatus status, string problem, Exception? cause) =>
            new(status, $"Cannot read from the cluster: {problem}", cause, result.Data);
    }
}
