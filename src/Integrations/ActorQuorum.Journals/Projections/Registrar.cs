using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Projections;

/// <summary>
/// Polls a projection's <see cref="ProjectionRegistration"/> (its state as stored in the journal) in one cluster. Each cluster has its own
/// instance, so that a cluster that is down delays no other.
/// </summary>
/// <remarks>
/// One process of the projection also acts as the reporter: it copies the current position and status into the registration, frees the
/// retained deleted events that have been handled, and carries out an operator's orders to resume or reposition. Two simultaneous reporters
/// do no harm.
/// <para>Terms:</para>
/// <list type="bullet">
/// <item>A projection passes journal events to a handler, usually to update a read model.</item>
/// <item>The folder (<c>ProjectionFolder</c>) holds the projection's offsets, and each process's claim on the slices that it
/// handles.</item>
/// <item>A <c>RaftId</c> is the ID of a Raft cluster, which a restore from backup changes.</item>
/// </list>
/// </remarks>
internal sealed class Registrar(ProjectionPlan plan, int cluster)
{
    private static readonly TimeSpan s_pauseAfterRejection = TimeSpan.FromSeconds(10);

    private long _readAt;
    private long? _rejectedAt;

    /// <summary>The cluster's revision at this process's first read.</summary>
    private long? _firstRevision;

    public ProjectionRegistration? Latest { get; private set; }

    public ProjectionProblem? Problem { get; private set; }

    /// <summary>The current or last poll. It does not throw.</summary>
    public Task CurrentPoll { get; private set; } = Task.CompletedTask;

    /// <summary>The age of <see cref="Latest"/>.</summary>
    public TimeSpan Age => Latest is null ? TimeSpan.MaxValue : Scheduler.Time.GetElapsedTime(Volatile.Read(ref _readAt));

    /// <summary>Starts a poll, unless one is running or the cluster has recently rejected the registration.</summary>
    public void Poll(ProjectionFolder folder, bool isReporter, CancellationToken stop)
    {
        var wasRejected = _rejectedAt is { } time && Scheduler.Time.GetElapsedTime(time) < s_pauseAfterRejection;
        if (CurrentPoll.IsCompleted && !wasRejected) CurrentPoll = RunAsync(folder, isReporter, stop);
    }

    private async Task RunAsync(ProjectionFolder folder, bool isReporter, CancellationToken stop)
    {
        try
        {
            var stored = await ReadAsync(stop).AnyContext();
            if (isReporter && stored.HasOrder) await ExecuteOrderAsync(folder, stop).AnyContext();
            else if (isReporter || !stored.Exists)
                await ReportAsync(stored, await folder.ReadAgainAsync(stop).AnyContext(), stop).AnyContext();
            Problem = null;
        }
        catch (Exception e) when (e is QuorumException or InvalidDataException)
        {
            var isMissing = Latest is { Exists: false };
            if (isMissing && e is QuorumException { IsTemporary: false }) _rejectedAt = Scheduler.Time.GetTimestamp();
            Problem = ProjectionProblem.From(isMissing ? "It can miss deleted events, as it is not registered" : "Its journal fails", e);
        }
        catch (Exception e) when (e is StaleRouteException or WorkerReplacedException or OperationCanceledException)
        {
            // The next poll reads everything again.
        }
    }

    private async Task<ProjectionRegistration> ReadAsync(CancellationToken stop)
    {
        var startedAt = Scheduler.Time.GetTimestamp();
        var part = plan.Journal.Current!.Parts[cluster];
        await plan.Journal.VerifyAsync(part, stop).AnyContext();
        var stored = await ProjectionRegistration.ReadAsync(part, plan.Name, stop).AnyContext();
        Volatile.Write(ref _readAt, startedAt);
        _firstRevision ??= stored.ReadAt;
        return Latest = stored;
    }

    /// <summary>
    /// Writes the position and status to the registration, whose slot tells the cluster which deleted events to retain.
    /// <paramref name="folder"/> (the projection's offsets and claims) must have been read after <paramref name="stored"/>. Otherwise it
    /// could hold a position from before an operator's rewind, and reporting that would free events that are needed again.
    /// </summary>
    private async Task ReportAsync(ProjectionRegistration stored, ProjectionFolder folder, CancellationToken stop)
    {
        if (!folder.Owns(stored)) return;
        var handledOffsets = folder.ReadHandledOffsets(cluster);
        var next = stored with { IsIdle = folder.IsIdle, Problem = folder.Claims.Find(claim => claim.Problem.Length > 0)?.Problem ?? "" };

        // An event that was erased while it was in a running batch counts as missed if the batch's process has lost its lease.
        next = next.ResolveErasedEvents(erased => !folder.Claims.Exists(claim => erased.IsHeldBy(claim.Lease)), isCommitted: false);

        // False after a restore, until an operator has decided how to continue.
        var ownsOffsets = folder.Source?.RaftId == folder.RaftId;
        if (stored.Halt != Halt.Removed)
        {
            // A limit of zero means that the projection is not registered yet. Otherwise keep the registered tag, so that ApplyQueryChange
            // can detect a change.
            var tag = stored.Slot.MaxKeptBytes > 0 ? stored.Slot.Tag : plan.Tag;
            next = ApplyQueryChange(next with { Slot = new(tag, plan.MaxKeptBytes, handledOffsets) }, folder);
            if (ownsOffsets) next = next with { OffsetsIn = folder.RaftId };
        }

        // Origin is the Raft cluster ID and erasure count at which the read model began. Set it for a new registration, unless the
        // projection has progress from before a restore.
        if (!stored.Exists && (ownsOffsets || handledOffsets.TrueForAll(slices => slices.Offset == 0)))
            next = next with { Origin = (stored.RaftId, 0) };

        // If the offsets are in the journal's cluster and the projection continues after a restore, the read model was restored together
        // with its events. It then contains no lost event that an import could deliver again, so move its origin to the new cluster ID.
        if (plan.ContinuesAfterRestore && folder.RaftId == stored.RaftId && stored.Origin.RaftId != 0)
            next = next with { Origin = (stored.RaftId, stored.Origin.Erasures) };

        // Only a process that was running before the cluster started from copies can tell a plain move from a rollback.
        var mayBeRolledBack = stored.HasStartedFromCopies && stored.ReadAt - _firstRevision < ProjectionRegistration.MinSkippedRevisions;
        if (mayBeRolledBack) next = next with { Origin = default };
        if (await stored.TryReplaceAsync(next, stop).AnyContext() && mayBeRolledBack)
            plan.Failed?.Invoke(new(RollbackGuard.StartedFromCopiesWarning));
        if (!stored.Exists || stored.Counters.KeptBytes > 0)
            await RetainedEvents.ReleaseAsync(await ReadAsync(stop).AnyContext(), stop).AnyContext();
    }

    /// <summary>Registers this replica's query once no replica runs the registered one.</summary>
    private ProjectionRegistration ApplyQueryChange(ProjectionRegistration stored, ProjectionFolder folder) =>
        stored.Slot.Tag == plan.Tag || folder.HasReplicaOf(stored.Slot.Tag)
            ? stored
            : stored with { Slot = stored.Slot with { Tag = plan.Tag }, Defects = stored.Defects | Defects.ChangedQuery };

    /// <summary>Carries out an operator's order once all clusters have it and all workers have stopped.</summary>
    /// <remarks>
    /// <paramref name="folder"/> (the projection's offsets and claims) must have been read before the order was, so that the write to the
    /// folder fails if another reporter has carried out a later order meanwhile.
    /// </remarks>
    private async Task ExecuteOrderAsync(ProjectionFolder folder, CancellationToken stop)
    {
        var parts = plan.Journal.Current!.Parts;
        var all = await Task.WhenAll(parts.Select(part => ProjectionRegistration.ReadAsync(part, plan.Name, stop))).AnyContext();
        var own = all[cluster];

        // Proceed only if three conditions hold: the order was stored under the current Raft cluster ID (OrderedIn), and so is pending and
        // not from a restored backup; every cluster has the same order ID (Order); and all registrations name this offset store.
        if (own.OrderedIn != own.RaftId || all.Any(other => other.Order != own.Order || !folder.Owns(other))) return;
        if (folder.Source?.Order != own.Order)
        {
            // The folder's source records the ID of the last order that was carried out, so this one is new. Only the first cluster with a
            // pending order changes the offsets, and the others merely mark their order as done. An order without a target resumes from the
            // stored offsets, after rewinding those that a restore has lost.
            if (!folder.IsIdle || all.Take(cluster).Any(other => other.HasOrder)) return;
            if (own.Target is null)
            {
                var offsets = await WorkerOffsets.ClaimAsync(plan.Store, folder.OffsetPrefix, SliceRange.All, stop).AnyContext();
                for (var next = 0; next < parts.Length; next++)
                    await new LostOffsets(plan.Journal).RewindAsync(offsets, next, stop).AnyContext();
            }

            var source = folder.Source?.MoveTo(folder.RaftId) ?? new(plan.Journal.Keys.Prefix, folder.RaftId, Order: 0);
            if (!await folder.TrySetAsync(source with { Order = own.Order }, own.Target, stop).AnyContext()) return;
        }

        // An order to resume accepts only the defects that were known when it was given, so a query that has changed since is a new one.
        // OffsetsIn, the Raft cluster ID of the offset store, is zero if no query is registered. Clearing OrderedIn completes the order.
        var hasChangedQuery = own.Target is null && own.OffsetsIn != 0 && own.Slot.Tag != plan.Tag;
        var done = own with
        {
            OrderedIn = 0, OffsetsIn = folder.RaftId, Slot = own.Slot with { Tag = plan.Tag, MaxKeptBytes = plan.MaxKeptBytes },
            Defects = hasChangedQuery ? own.Defects | Defects.ChangedQuery : own.Defects,
        };
        await own.TryReplaceAsync(done, stop).AnyContext();
        await ReadAsync(stop).AnyContext();
    }
}
