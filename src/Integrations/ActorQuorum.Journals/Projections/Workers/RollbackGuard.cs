using System.Collections.Concurrent;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Projections;

/// <summary>
/// Stops a projection on all replicas when a rollback has lost events or offsets that its read model already reflects. A rollback is a
/// return of the cluster to older state under the same cluster ID, as when its data directories are restored from copies.
/// </summary>
/// <remarks>
/// The cluster has no record of what it has lost, so each running process remembers the highest offsets that it has seen. When its client
/// detects a rollback, the process checks that those offsets and their events still exist, and otherwise marks the
/// <see cref="OffsetSource"/> as rolled back. A process that starts after the cluster has started from copies remembers nothing, and so
/// must assume the worst.
/// </remarks>
internal sealed class RollbackGuard(ProjectionSettings projection)
{
    /// <summary>The highest offset of each cluster that this process has passed to the handler or has found stored.</summary>
    private readonly ConcurrentDictionary<int, long> _highestOffsets = [];

    /// <summary>Rollbacks that were detected up to this timestamp are resolved, or happened before this process began to work.</summary>
    private long _resolvedAt;

    /// <summary>Whether workers must wait for <see cref="ResolveAsync"/>.</summary>
    public bool IsPending => DetectedAt > Volatile.Read(ref _resolvedAt);

    /// <summary>
    /// The timestamp of the latest rollback that the client has detected in any cluster of the journal or in the offset store, or null.
    /// </summary>
    private long? DetectedAt =>
        projection.Journal.Topology?.Clusters.Select(cluster => cluster.UnqueuedStore).Append(projection.Store)
            .Max(store => store.Gateway.Epoch?.RolledBackAt);

    public void Start() => _resolvedAt = Scheduler.Time.GetTimestamp();

    /// <summary>
    /// Marks the offsets as rolled back if the cluster has started from copied files since they were stored, because only the operator can
    /// tell whether the files were restored or merely moved. Offsets in a database were not copied, so the journal can check them.
    /// </summary>
    public async Task<ProjectionCoordination> CheckEarlierSkipAsync(ProjectionCoordination coordination, CancellationToken stop)
    {
        while (coordination.HasStartedFromCopies && projection is { ContinuesAfterRestore: false, Database: null })
        {
            await coordination.TrySetAsync(coordination.OffsetSource!.MoveTo(OffsetSource.RolledBack), position: null, stop).AnyContext();
            coordination = await coordination.ReadAgainAsync(stop).AnyContext();
        }

        return coordination;
    }

    /// <summary>Records the events' offsets, and passes the events to the projection's handler.</summary>
    public Task HandleAsync(HandlerCall call)
    {
        foreach (var found in call.Events) Record(found.ClusterIndex, found.Offset);
        return projection.HandleAsync(call);
    }

    /// <summary>Records the progress of other replicas, which may not survive to notice a rollback themselves.</summary>
    public void OnRead(ProjectionCoordination coordination)
    {
        if (IsPending) return;
        foreach (var (clusterIndex, offset) in ReadOffsets(coordination)) Record(clusterIndex, offset);
    }

    /// <summary>
    /// Checks whether the detected rollback has lost any progress, and if so marks the offsets as rolled back, which stops all replicas.
    /// </summary>
    public async Task ResolveAsync(ProjectionCoordination coordination, CancellationToken stop)
    {
        var detectedAt = DetectedAt.GetValueOrDefault();
        coordination = await coordination.ReadAgainAsync(stop).AnyContext();
        var source = coordination.OffsetSource ?? new(projection.Journal.Keys.Prefix, coordination.RaftClusterId, LastResumeRequestId: 0);
        var isLost = source.RaftClusterId == coordination.RaftClusterId && !await HasProgressSurvivedAsync(coordination, stop).AnyContext();
        if (isLost && !await coordination.TrySetAsync(source.MoveTo(OffsetSource.RolledBack), position: null, stop).AnyContext()) return;
        _highestOffsets.Clear();
        Volatile.Write(ref _resolvedAt, detectedAt);
    }

    private static List<(int Cluster, long Offset)> ReadOffsets(ProjectionCoordination coordination) =>
        [.. coordination.TryReadPositions().SelectMany(position => position.Offsets.Index())];

    private void Record(int clusterIndex, long offset) => _highestOffsets.AddOrUpdate(
        clusterIndex, static (_, next) => next, static (_, known, next) => Math.Max(known, next), offset);

    /// <summary>
    /// Whether, for each cluster, the stored offsets still reach the highest offset that this process has seen, and that event still
    /// exists.
    /// </summary>
    private async Task<bool> HasProgressSurvivedAsync(ProjectionCoordination coordination, CancellationToken stop)
    {
        var stored = ReadOffsets(coordination);
        foreach (var (clusterIndex, cluster) in projection.Journal.Topology!.Clusters.Index())
        {
            var reached = _highestOffsets.GetValueOrDefault(clusterIndex);
            if (reached == 0) continue;
            if (!stored.Exists(progress => progress.Cluster == clusterIndex && progress.Offset >= reached)) return false;

            // If exactly this offset is still stored in the event's own cluster, the event has survived, because the offset was written
            // after it in the same Raft log. That test also works for an event that was deleted since. A higher stored offset proves
            // nothing, because it could have been written after the rollback.
            var registration = await ProjectionRegistration.ReadAsync(cluster, projection.Name, stop).AnyContext();
            var isSameCluster = registration.RaftClusterId == coordination.RaftClusterId;
            if (stored.Contains((clusterIndex, reached)) && isSameCluster) continue;
            var queries = new JournalQueries(cluster.UnqueuedStore, cluster.Keys, isLive: false);
            if (!await queries.Lookup.HasEventAsync(reached, stop).AnyContext()) return false;
        }

        return true;
    }
}
