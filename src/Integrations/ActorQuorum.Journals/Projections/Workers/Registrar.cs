using System.Data.Common;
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

    private long _wokenAt;
    private bool _hasDeletedHashes;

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
            if (stored.Exists && plan.Version > stored.Version && folder.Owns(stored))
            {
                var upgraded = stored with { Version = plan.Version, HasQuery = true, Slot = stored.Slot with { Tag = plan.Tag } };
                await stored.TryReplaceAsync(upgraded, stop).AnyContext();
                stored = await ReadAsync(stop).AnyContext();
            }

            // A replica with another query must not report, because it would overwrite the registered query.
            isReporter &= !stored.HasOtherQueryThan(plan.Tag);
            if (isReporter && stored.HasOrder) await ExecuteOrderAsync(folder, stop).AnyContext();
            else if (isReporter || !stored.Exists)
                await ReportAsync(stored, await folder.ReadAgainAsync(stop).AnyContext(), stop).AnyContext();
            Problem = null;
        }
        catch (Exception e) when (e is QuorumException or InvalidDataException or DbException or IOException)
        {
            var isMissing = Latest is { Exists: false };
            if (isMissing && e is QuorumException { IsTemporary: false }) _rejectedAt = Scheduler.Time.GetTimestamp();
            var subject = e is DbException or IOException ? "Its database fails" : "Its journal fails";
            Problem = ProjectionProblem.From(isMissing ? "It can miss deleted events, as it is not registered" : subject, e);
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

        // A notice changes no index, so the workers' queries would keep waiting.
        var isCheckDue = plan.Database is not null && Scheduler.Time.GetElapsedTime(_wokenAt) >= DatabaseOffsets.CheckPeriod;
        if (isCheckDue || stored.Counters.Erasures != (Latest?.Counters.Erasures ?? 0))
        {
            _wokenAt = startedAt;
            await plan.Wake.SetAsync().AnyContext();
        }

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

        if (stored.Halt != Halt.Removed)
        {
            next = await AddOptionsAsync(next with { Slot = next.Slot with { Positions = handledOffsets } }, folder, stop).AnyContext();

            // The IDs differ after a restore, until an operator has decided how to continue.
            if (folder.Source?.RaftId == folder.RaftId) next = next with { OffsetsIn = folder.RaftId };
        }

        var isNew = !stored.Exists && handledOffsets.TrueForAll(slices => slices.Offset == 0);
        if (isNew && !plan.AcceptsDeletedEvents && await DeletedEvents.ExistAsync(stored.Part, stop).AnyContext())
            next = next with { Defects = Defects.LacksDeletedEvents };
        await stored.TryReplaceAsync(next, stop).AnyContext();
        if (!stored.Exists || stored.Counters.KeptBytes > 0)
            await RetainedEvents.ReleaseAsync(await ReadAsync(stop).AnyContext(), stop).AnyContext();
        if (!_hasDeletedHashes) await ErasureBarrier.DeleteStoredHashesAsync(stored.Part, stop).AnyContext();
        _hasDeletedHashes = true;
    }

    /// <summary>Adds what the application's code declares. The registered query is this replica's, or not known yet.</summary>
    private async Task<ProjectionRegistration> AddOptionsAsync(
        ProjectionRegistration stored, ProjectionFolder folder, CancellationToken stop)
    {
        var handlesErasures = plan.HandleErasureAsync is not null && folder.Claims.TrueForAll(claim => claim.HandlesErasures);

        // An erasure or a repair has relied on a callback that is gone now.
        if (!handlesErasures && stored.HandlesErasuresSince != 0
            && await new RetainedEvents(stored.Part, stored.Name).HasNoticesAsync(stop).AnyContext())
            stored = stored with { Defects = stored.Defects | Defects.MissedErasedEvents };
        var since = stored.HandlesErasuresSince == 0 ? stored.ReadAt : stored.HandlesErasuresSince;
        return plan.DropAcceptedDefects(stored) with
        {
            Slot = stored.Slot with { Tag = plan.Tag, MaxKeptBytes = plan.MaxKeptBytes }, HasQuery = true,
            Version = Math.Max(stored.Version, plan.Version), HandlesErasuresSince = handlesErasures ? since : 0,
        };
    }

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

        // The order can have named another query since the last read.
        if (own.HasOtherQueryThan(plan.Tag)) return;
        if (folder.Source?.Order != own.Order)
        {
            // The folder's source records the ID of the last order that was carried out, so this one is new. Only the first cluster with a
            // pending order changes the offsets, and the others merely mark their order as done.
            if (!folder.IsIdle || all.Take(cluster).Any(other => other.HasOrder)) return;
            await (own.Target is { } target ? PrepareMoveAsync(folder, target, stop) : PrepareResumeAsync(folder, stop)).AnyContext();
            var source = folder.Source?.MoveTo(folder.RaftId) ?? new(plan.Journal.Keys.Prefix, folder.RaftId, Order: 0);
            if (!await folder.TrySetAsync(source with { Order = own.Order }, own.Target, stop).AnyContext()) return;
        }

        // Clearing OrderedIn completes the order.
        var done = await AddOptionsAsync(own with { OrderedIn = 0, OffsetsIn = folder.RaftId }, folder, stop).AnyContext();
        await own.TryReplaceAsync(done, stop).AnyContext();
        await ReadAsync(stop).AnyContext();
    }

    /// <summary>Accepts the read model's stored offsets, after rewinding those that a restore has lost.</summary>
    private async Task PrepareResumeAsync(ProjectionFolder folder, CancellationToken stop)
    {
        var stored = await WorkerOffsets.ClaimAsync(plan.Store, folder.OffsetPrefix, SliceRange.All, stop).AnyContext();
        IWorkerOffsets offsets = plan.Database is null
            ? stored
            : await DatabaseOffsets.ClaimAsync(plan, folder.OffsetPrefix, stored, isAccepted: true, stop).AnyContext();

        // Offsets of several clusters show that the projection has read a sharded journal, whose restored clusters an operator accepts.
        var isKnownRestore = offsets.Positions.Clusters.Count() > 1;
        for (var next = 0; next < plan.Journal.Current!.Parts.Length; next++)
            await new LostOffsets(plan.Journal).RewindAsync(offsets, next, isKnownRestore, stop).AnyContext();
    }

    /// <summary>Records how far the projection had come, and moves the offsets in its database.</summary>
    private async Task PrepareMoveAsync(ProjectionFolder folder, JournalPosition target, CancellationToken stop)
    {
        await new ReplayMark(plan.Store, folder.OffsetPrefix).RaiseAsync(folder.TryReadPositions(), stop).AnyContext();
        if (plan.Database is not null)
            await DatabaseOffsets.ReplaceAsync(plan, folder.OffsetPrefix, target, IsStillOrderedAsync, stop).AnyContext();

        async Task<bool> IsStillOrderedAsync() => (await folder.ReadAgainAsync(stop).AnyContext()).Source == folder.Source;
    }
}
