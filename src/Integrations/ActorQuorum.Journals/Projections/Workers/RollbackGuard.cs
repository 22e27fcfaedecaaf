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
/// <para>Terms:</para>
/// <list type="bullet">
/// <item>A projection passes journal events to a handler, usually to update a read model.</item>
/// <item>The folder (<c>ProjectionFolder</c>) holds the projection's offsets, and each process's claim on the slices that it
/// handles.</item>
/// <item>A <c>RaftId</c> is the ID of a Raft cluster, which a restore from backup changes.</item>
/// <item>A part (<c>JournalPart</c>) is the client for one cluster of the journal, which can span several.</item>
/// </list>
/// </remarks>
internal sealed class RollbackGuard(ProjectionPlan plan)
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
        plan.Journal.Current?.Parts.Select(part => part.Unqueued).Append(plan.Store).Max(store => store.Gateway.Epoch?.RolledBackAt);

    public void Start() => _resolvedAt = Scheduler.Time.GetTimestamp();

    /// <summary>
    /// Marks the offsets as rolled back if the cluster has started from copied files since they were stored, because only the operator can
    /// tell whether the files were restored or merely moved. Offsets in a database were not copied, so the journal can check them.
    /// </summary>
    public async Task<ProjectionFolder> CheckEarlierSkipAsync(ProjectionFolder folder, CancellationToken stop)
    {
        while (folder.HasStartedFromCopies && plan is { ContinuesAfterRestore: false, Database: null })
        {
            await folder.TrySetAsync(folder.Source!.MoveTo(OffsetSource.RolledBack), position: null, stop).AnyContext();
            folder = await folder.ReadAgainAsync(stop).AnyContext();
        }

        return folder;
    }

    /// <summary>Records the events' offsets, and passes the events to the projection's handler.</summary>
    public Task HandleAsync(HandlerCall call)
    {
        foreach (var found in call.Events) Record(found.Cluster, found.Offset);
        return plan.HandleAsync(call);
    }

    /// <summary>Records the progress of other replicas, which may not survive to notice a rollback themselves.</summary>
    public void OnRead(ProjectionFolder folder)
    {
        if (IsPending) return;
        foreach (var (cluster, offset) in ReadOffsets(folder)) Record(cluster, offset);
    }

    /// <summary>
    /// Checks whether the detected rollback has lost any progress, and if so marks the offsets as rolled back, which stops all replicas.
    /// </summary>
    public async Task ResolveAsync(ProjectionFolder folder, CancellationToken stop)
    {
        var detectedAt = DetectedAt.GetValueOrDefault();
        folder = await folder.ReadAgainAsync(stop).AnyContext();
        var source = folder.Source ?? new(plan.Journal.Keys.Prefix, folder.RaftId, Order: 0);
        var isLost = source.RaftId == folder.RaftId && !await HasProgressSurvivedAsync(folder, stop).AnyContext();
        if (isLost && !await folder.TrySetAsync(source.MoveTo(OffsetSource.RolledBack), position: null, stop).AnyContext()) return;
        _highestOffsets.Clear();
        Volatile.Write(ref _resolvedAt, detectedAt);
    }

    private static List<(int Cluster, long Offset)> ReadOffsets(ProjectionFolder folder) =>
        [.. folder.TryReadPositions().SelectMany(position => position.Offsets.Index())];

    private void Record(int cluster, long offset) => _highestOffsets.AddOrUpdate(
        cluster, static (_, next) => next, static (_, known, next) => Math.Max(known, next), offset);

    /// <summary>
    /// Whether, for each cluster, the stored offsets still reach the highest offset that this process has seen, and that event still
    /// exists.
    /// </summary>
    private async Task<bool> HasProgressSurvivedAsync(ProjectionFolder folder, CancellationToken stop)
    {
        var stored = ReadOffsets(folder);
        foreach (var (cluster, part) in plan.Journal.Current!.Parts.Index())
        {
            var reached = _highestOffsets.GetValueOrDefault(cluster);
            if (reached == 0) continue;
            if (!stored.Exists(next => next.Cluster == cluster && next.Offset >= reached)) return false;

            // If exactly this offset is still stored in the event's own cluster, the event has survived, because the offset was written
            // after it in the same Raft log. That test also works for an event that was deleted since. A higher stored offset proves
            // nothing, because it could have been written after the rollback.
            var isSameCluster = (await ProjectionRegistration.ReadAsync(part, plan.Name, stop).AnyContext()).RaftId == folder.RaftId;
            if (stored.Contains((cluster, reached)) && isSameCluster) continue;
            var queries = new JournalQueries(part.Unqueued, part.Keys, isLive: false);
            if (!await queries.Lookup.HasEventAsync(reached, stop).AnyContext()) return false;
        }

        return true;
    }
}
