using System.Collections.Concurrent;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.Projections;

/// <summary>
/// Stops a projection on all replicas when a rollback has lost events or offsets that its read model already reflects. A rollback is a
/// return of the cluster to older state under the same cluster ID, as when its data directories are restored from copies.
/// </summary>
/// <remarks>
/// The cluster has no record of what it has lost, so each running process remembers the highest offsets that it has seen. When its client
/// detects a rollback, the process checks that those offsets and their events still exist, and otherwise marks the
/// <see cref="OffsetSource"/> as rolled back.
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
    public const string StartedFromCopiesWarning =
        "Its cluster has started from copied data directories since the offsets were last stored. If those files came from a backup, "
        + "rebuild the read model, because it may contain lost events. After a plain move, nothing is wrong.";

    private const int ConvincingResets = 3;

    private static readonly TimeSpan s_leasePollInterval = TimeSpan.FromMilliseconds(250);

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

    /// <summary>
    /// Whether the cluster has started from copied files, and no replica is running that could notice lost events. After such a start, the
    /// call can take up to three TTLs, because the copies can contain the leased keys of replicas that have stopped since.
    /// </summary>
    public static async Task<bool> MayBeUnnoticedAsync(JournalRouter router, ProjectionRegistration stored, CancellationToken stop)
    {
        if (stored is { HasStartedFromCopies: true, AwaitsRebuild: false }) return true;
        var store = router.Connections.Get(router.Current!.Parts[0].Cluster).Store;
        try
        {
            var folder = await ProjectionFolder.FindAsync(store, stored, stop).AnyContext();
            if (folder is not { HasStartedFromCopies: true } || stored.AwaitsRebuild) return false;
            var renewals = folder.Processes.Select(process => IsRenewedAsync(store, process.Lease, stop));
            return !(await Task.WhenAll(renewals).AnyContext()).Contains(true);
        }
        catch (Exception e) when (e is QuorumException { IsTemporary: false } or InvalidDataException)
        {
            // A user of the journal may lack permission for the projection's keys.
            return false;
        }
    }

    public void Start() => _resolvedAt = Scheduler.Time.GetTimestamp();

    /// <summary>
    /// Warns if the cluster has started from copied files since the offsets were stored. A new process remembers no offsets, so only the
    /// operator can tell whether the files were restored or merely moved. Clearing the origin makes later imports assume that events
    /// were lost.
    /// </summary>
    public async Task CheckEarlierSkipAsync(ProjectionFolder folder, CancellationToken stop)
    {
        if (!folder.HasStartedFromCopies || plan.ContinuesAfterRestore) return;
        foreach (var part in (await plan.Journal.GetViewAsync(stop).AnyContext()).Parts)
            await ProjectionRegistration.ChangeAsync(part, plan.Name, ClearOrigin, stop).AnyContext();
        plan.Failed?.Invoke(new(StartedFromCopiesWarning));

        static ProjectionRegistration ClearOrigin(ProjectionRegistration stored) =>
            stored.AwaitsRebuild ? stored : stored with { Origin = default };
    }

    /// <summary>Records the events' offsets, and passes the events to the projection's handler.</summary>
    public Task HandleAsync(SliceRange slices, IReadOnlyList<FoundEvent> events, StoreTransaction writes, CancellationToken stop)
    {
        foreach (var found in events) Record(found.Cluster, found.Offset);
        return plan.HandleAsync(slices, events, writes, stop);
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
        if (source.RaftId == folder.RaftId && !await HasProgressSurvivedAsync(folder, stop).AnyContext())
        {
            foreach (var part in plan.Journal.Current!.Parts)
                await ProjectionRegistration.ChangeAsync(part, plan.Name, MarkLoss, stop).AnyContext();
            if (!await folder.TrySetAsync(source.MoveTo(OffsetSource.RolledBack), position: null, stop).AnyContext()) return;
        }

        _highestOffsets.Clear();
        Volatile.Write(ref _resolvedAt, detectedAt);

        // Clearing the origin records that the read model may contain lost events, so that an import, which could deliver them again, stops
        // the projection. That is unnecessary if the read model is in the same cluster and was rolled back with the events.
        ProjectionRegistration MarkLoss(ProjectionRegistration stored) =>
            plan.ContinuesAfterRestore && stored.RaftId == folder.RaftId ? stored : stored with { Origin = default };
    }

    /// <summary>Waits until a lease expires or is renewed several times, because a new leader also resets its remaining time.</summary>
    private static async Task<bool> IsRenewedAsync(QuorumStore store, long lease, CancellationToken stop)
    {
        var startedAt = Scheduler.Time.GetTimestamp();
        var previous = TimeSpan.MaxValue;
        var resets = 0;
        while (await store.Leases.GetAsync(lease, stop).AnyContext() is { } status)
        {
            if (status.Remaining > previous) resets++;
            previous = status.Remaining;

            // The remaining time has whole seconds, which can hide the renewals of a short lease.
            if (resets == ConvincingResets || Scheduler.Time.GetElapsedTime(startedAt) > ConvincingResets * status.TimeToLive) return true;
            await Task.Delay(s_leasePollInterval, Scheduler.Time, stop).AnyContext();
        }

        return false;
    }

    private static List<(int Cluster, long Offset)> ReadOffsets(ProjectionFolder folder)
    {
        try
        {
            return [.. folder.ReadPositions().SelectMany(position => position.Offsets.Index())];
        }
        catch (InvalidDataException)
        {
            // The workers report corrupt offsets, and an operator's order must still be able to replace them.
            return [];
        }
    }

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
            if (!await queries.HasEventAsync(reached, stop).AnyContext()) return false;
        }

        return true;
    }
}
