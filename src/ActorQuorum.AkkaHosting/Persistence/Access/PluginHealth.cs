using ActorQuorum.Journals.Growth;
using Akka.Actor;
using Akka.Persistence;

namespace ActorQuorum.AkkaHosting.Persistence.Access;

/// <summary>The health check of the journal and of the snapshot store.</summary>
internal static class PluginHealth
{
    /// <summary>Longer than an election, and shorter than the time after which Akka gives up without a cause.</summary>
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Reads one key from each cluster, which needs a quorum and the permission. While some clusters answer, the plugin is only degraded.
    /// A readiness probe must not take all processes out of service for the slices of one cluster.
    /// </summary>
    public static async Task<PersistenceHealthCheckResult> CheckAsync(
        ActorSystem system, PluginSettings settings, Task<PersistenceHealthCheckResult> breaker, CancellationToken cancellationToken)
    {
        var result = await breaker.ConfigureAwait(false);
        try
        {
            var router = PluginStore.Of(system).GetRouter(settings.KeyPrefix);
            var clusters = await JournalSurvey.RunAsync(router, s_timeout, cancellationToken).ConfigureAwait(false);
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
