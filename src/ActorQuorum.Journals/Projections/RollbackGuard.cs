using System.Collections.Concurrent;
using ActorQuorum.Journals.Growth;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.Projections;

/// <summary>
/// Stops a projection on all replicas when a rollback has lost events or offsets that its read model already reflects. Nothing in a cluster
/// records what it has lost, so each running process remembers how far the projection had come, and compares that after its client has
/// detected a rollback.
/// </summary>
internal sealed class RollbackGuard(ProjectionPlan plan)
{
    /// <summary>More than writes add between two commits of a projection, and less than a start from copies usually skips.</summary>
    private const long MinSkippedRevisions = 500_000_000;

    private const string StartedFromCopies =
        "Its cluster has started from copied data directories since the offsets were last stored. If those files came from a backup, "
        + "rebuild the read model, because it may contain lost events. After a plain move, nothing is wrong.";

    /// <summary>By cluster, the highest offset that this process has passed to the handler or has found stored.</summary>
    private readonly ConcurrentDictionary<int, long> _reached = [];

    /// <summary>A timestamp. Rollbacks that were detected up to then are resolved, or precede this process's work.</summary>
    private long _resolvedAt;

    /// <summary>Whether workers must wait for <see cref="ResolveAsync"/>.</summary>
    public bool IsPending => DetectedAt > Volatile.Read(ref _resolvedAt);

    private long? DetectedAt =>
        plan.Journal.Current?.Parts.Select(part => part.Unqueued).Append(plan.Store).Max(store => store.Gateway.Stay?.RolledBackAt);

    public void Start() => _resolvedAt = Scheduler.Time.GetTimestamp();

    /// <summary>A new process has seen nothing, so it cannot tell restored files from moved ones. The operator can.</summary>
    public void WarnOfEarlierSkip(ProjectionFolder folder)
    {
        var isSameCluster = folder.Source?.RaftId == folder.RaftId;
        if (isSameCluster && !plan.ContinuesAfterRestore && folder.RevisionsSinceOffsets > MinSkippedRevisions)
            plan.Failed?.Invoke(new(StartedFromCopies));
    }

    /// <summary>Records the events, and passes them to the projection's handler.</summary>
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

    public async Task ResolveAsync(ProjectionFolder folder, CancellationToken stop)
    {
        var detectedAt = DetectedAt.GetValueOrDefault();
        folder = await folder.ReadAgainAsync(stop).AnyContext();
        var source = folder.Source ?? new(plan.Journal.Keys.Prefix, folder.RaftId, Order: 0);
        if (source.RaftId == folder.RaftId && !await HasProgressSurvivedAsync(folder, stop).AnyContext())
        {
            foreach (var part in plan.Journal.Current!.Parts) await Registration.ChangeAsync(part, plan.Name, MarkLoss, stop).AnyContext();
            if (!await folder.TrySetAsync(source.MoveTo(OffsetSource.RolledBack), position: null, stop).AnyContext()) return;
        }

        _reached.Clear();
        Volatile.Write(ref _resolvedAt, detectedAt);

        // An import could repeat the lost events, unless the read model was rolled back together with them.
        Registration MarkLoss(Registration stored) =>
            plan.ContinuesAfterRestore && stored.RaftId == folder.RaftId ? stored : stored with { Begun = default };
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

    private void Record(int cluster, long offset) => _reached.AddOrUpdate(
        cluster, static (_, next) => next, static (_, known, next) => Math.Max(known, next), offset);

    private async Task<bool> HasProgressSurvivedAsync(ProjectionFolder folder, CancellationToken stop)
    {
        var stored = ReadOffsets(folder);
        foreach (var (cluster, part) in plan.Journal.Current!.Parts.Index())
        {
            var reached = _reached.GetValueOrDefault(cluster);
            if (reached == 0) continue;
            if (!stored.Exists(next => next.Cluster == cluster && next.Offset >= reached)) return false;

            // The event may have been deleted. Its offset is later in the same log, whereas a higher one may be from after the rollback.
            var isSameCluster = (await Registration.ReadAsync(part, plan.Name, stop).AnyContext()).RaftId == folder.RaftId;
            if (stored.Contains((cluster, reached)) && isSameCluster) continue;
            var queries = new JournalQueries(part.Unqueued, part.Keys, isLive: false);
            if (!await queries.HasEventAsync(reached, stop).AnyContext()) return false;
        }

        return true;
    }
}
