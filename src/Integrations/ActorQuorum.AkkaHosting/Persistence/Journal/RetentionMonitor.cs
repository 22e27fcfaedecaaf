using System.Collections.Concurrent;
using ActorQuorum.Commands;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;
using Akka.Event;

namespace ActorQuorum.AkkaHosting.Persistence.Journal;

/// <summary>
/// Logs a warning when the journal retains deleted events for an abandoned projection (an event consumer that no replica runs any more),
/// and again whenever the retained size has doubled.
/// </summary>
/// <remarks>
/// Deleted events are retained until each registered projection has handled them. <see cref="QuorumJournal"/> triggers this check after its
/// deletes. The projection code cannot do so, because it does not run at all once the application has removed its last projection.
/// </remarks>
internal sealed class RetentionMonitor(ILoggingAdapter log)
{
    /// <summary>All deletes within this time share one check.</summary>
    private static readonly TimeSpan s_delay = TimeSpan.FromSeconds(2);

    private readonly ConcurrentDictionary<(string Cluster, string Projection), long> _reportedBytes = [];
    private readonly ConcurrentDictionary<string, bool> _pendingClusters = [];

    public void OnDeleted(JournalRouter router, string persistenceId)
    {
        // Check each cluster that can hold events of this ID.
        foreach (var cluster in router.Topology!.GetOwnerHistory(KeyName.Of(persistenceId)))
            if (_pendingClusters.TryAdd(cluster.Name, true))
                Scheduler.Detach(other => CheckAsync(router, other), cluster);
    }

    private async Task CheckAsync(JournalRouter router, JournalClusterClient cluster)
    {
        await Task.Delay(s_delay, Scheduler.Time).ConfigureAwait(false);
        _pendingClusters.TryRemove(cluster.Name, out _);
        try
        {
            foreach (var registration in await ProjectionRegistration.ListAsync(cluster, default).ConfigureAwait(false))
            {
                var key = (cluster.Name, registration.Name);
                if (!await ProjectionProgress.IsAbandonedAsync(router, registration, default).ConfigureAwait(false))
                {
                    _reportedBytes.TryRemove(key, out _);
                }
                else if (registration.Counters.KeptBytes >= 2 * _reportedBytes.GetValueOrDefault(key))
                {
                    _reportedBytes[key] = registration.Counters.KeptBytes;
                    var remedy = new OperatorAdvice(registration.Name, router.Keys.Prefix).Abandoned;
                    log.Warning("The projection {0} holds {1} bytes. {2}", registration.Name, registration.Counters.KeptBytes, remedy);
                }
            }
        }
        catch (Exception e) when (e is QuorumException or StaleRouteException or ObjectDisposedException or OperationCanceledException)
        {
            // The next delete checks again.
        }
    }
}
