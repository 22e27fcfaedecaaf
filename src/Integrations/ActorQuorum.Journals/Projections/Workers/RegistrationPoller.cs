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
/// retained deleted events that have been handled, and carries out an operator's requests to resume the projection. Two simultaneous
/// reporters do no harm.
/// </remarks>
internal sealed class RegistrationPoller(ProjectionSettings projection, int clusterIndex)
{
    private static readonly TimeSpan s_pauseAfterRejection = TimeSpan.FromSeconds(10);

    private long _readAt;
    private MonotonicTimestamp? _rejectedAt;

    private long _wokenAt;
    private bool _hasDeletedHashes;

    public ProjectionRegistration? Latest { get; private set; }

    public ProjectionProblem? Problem { get; private set; }

    /// <summary>The current or last poll. It does not throw.</summary>
    public Task CurrentPoll { get; private set; } = Task.CompletedTask;

    /// <summary>The age of <see cref="Latest"/>.</summary>
    public TimeSpan Age => Latest is null ? TimeSpan.MaxValue : Scheduler.Time.GetElapsedTime(Volatile.Read(ref _readAt));

    /// <summary>Starts a poll, unless one is running or the cluster has recently rejected the registration.</summary>
    public void Poll(ProjectionCoordination coordination, bool isReporter, CancellationToken stop)
    {
        var wasRejected = _rejectedAt?.Elapsed < s_pauseAfterRejection;
        if (CurrentPoll.IsCompleted && !wasRejected) CurrentPoll = RunAsync(coordination, isReporter, stop);
    }

    private async Task RunAsync(ProjectionCoordination coordination, bool isReporter, CancellationToken stop)
    {
        try
        {
            var registration = await ReadAsync(stop).AnyContext();
            if (registration.Exists && projection.Version > registration.Version && coordination.Owns(registration))
            {
                var upgraded = registration with
                {
                    Version = projection.Version, HasQuery = true, Subscription = registration.Subscription with { Tag = projection.Tag },
                };
                await registration.TryReplaceAsync(upgraded, stop).AnyContext();
                registration = await ReadAsync(stop).AnyContext();
            }

            // A replica with another query must not report, because it would overwrite the registered query.
            isReporter &= !registration.HasOtherQueryThan(projection.Tag);
            if (isReporter && registration.HasResumeRequest) await ExecuteResumeRequestAsync(coordination, stop).AnyContext();
            else if (isReporter || !registration.Exists) await ReportAsync(registration, coordination, stop).AnyContext();
            Problem = null;
        }
        catch (Exception e) when (e is QuorumException or InvalidDataException or DbException or IOException)
        {
            var isMissing = Latest is { Exists: false };
            if (isMissing && e is QuorumException { IsTemporary: false }) _rejectedAt = MonotonicTimestamp.Now;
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
        var cluster = projection.Journal.Topology!.Clusters[clusterIndex];

        // The first read decides whether the workers may start, so it does not rely on an earlier verification.
        await (Latest is null ? projection.Journal.VerifyAsync(cluster, stop) : cluster.VerifySharedAsync().WaitAsync(stop)).AnyContext();
        var registration = await ProjectionRegistration.ReadAsync(cluster, projection.Name, stop).AnyContext();
        Volatile.Write(ref _readAt, startedAt);

        // A notice changes no index, so the workers' queries would keep waiting.
        var isCheckDue = projection.Database is not null && Scheduler.Time.GetElapsedTime(_wokenAt) >= DatabaseOffsets.CheckPeriod;
        if (isCheckDue || registration.Counters.Erasures != (Latest?.Counters.Erasures ?? 0))
        {
            _wokenAt = startedAt;
            await projection.Wake.SetAsync().AnyContext();
        }

        return Latest = registration;
    }

    /// <summary>
    /// Writes the position and status to the registration, which tells the cluster which deleted events to retain.
    /// <paramref name="coordination"/> (the projection's offsets and claims) only shows whether there is anything to write. The report
    /// must have been read after <paramref name="registration"/>. Otherwise it could be a position from before an operator's rewind, and
    /// reporting that would free events that are needed again.
    /// </summary>
    private async Task ReportAsync(ProjectionRegistration registration, ProjectionCoordination coordination, CancellationToken stop)
    {
        if (!coordination.Owns(registration)) return;
        if (!registration.HasSameValueAs(await CreateReportAsync(registration, coordination, stop).AnyContext()))
        {
            coordination = await coordination.ReadAgainAsync(stop).AnyContext();
            if (!coordination.Owns(registration)) return;
            await registration.TryReplaceAsync(await CreateReportAsync(registration, coordination, stop).AnyContext(), stop).AnyContext();
        }

        if (!registration.Exists || registration.Counters.KeptBytes > 0)
            await RetainedEvents.ReleaseAsync(await ReadAsync(stop).AnyContext(), stop).AnyContext();
        if (!_hasDeletedHashes) await ErasureBarrier.DeleteStoredHashesAsync(registration.Cluster, stop).AnyContext();
        _hasDeletedHashes = true;
    }

    private async Task<ProjectionRegistration> CreateReportAsync(
        ProjectionRegistration registration, ProjectionCoordination coordination, CancellationToken stop)
    {
        var handledOffsets = coordination.ReadHandledOffsets(clusterIndex);
        var updated = registration with
        {
            IsIdle = coordination.IsIdle, Problem = coordination.Claims.Find(claim => claim.Problem.Length > 0)?.Problem ?? "",
        };

        // An event that was erased while it was in a running batch counts as missed if the batch's process has lost its lease.
        updated = updated.ResolveErasedEvents(
            erased => !coordination.Claims.Exists(claim => erased.IsHeldBy(claim.Lease)), isCommitted: false);

        if (registration.StopReason != StopReason.Removed)
        {
            updated = await AddOptionsAsync(
                updated with { Subscription = updated.Subscription with { Positions = handledOffsets } }, coordination, stop).AnyContext();

            // The IDs differ after a restore, until an operator has decided how to continue.
            if (coordination.OffsetSource?.RaftClusterId == coordination.RaftClusterId)
                updated = updated with { OffsetsRaftClusterId = coordination.RaftClusterId };
        }

        var isNew = !registration.Exists && handledOffsets.TrueForAll(slices => slices.Offset == 0);
        if (isNew && !projection.AcceptsDeletedEvents && await DeletedEvents.ExistAsync(registration.Cluster, stop).AnyContext())
            updated = updated with { Defects = ReadModelDefects.LacksDeletedEvents };
        return updated;
    }

    /// <summary>Adds what the application's code declares. The registered query is this replica's, or not known yet.</summary>
    private async Task<ProjectionRegistration> AddOptionsAsync(
        ProjectionRegistration registration, ProjectionCoordination coordination, CancellationToken stop)
    {
        var handlesErasures = projection.HandleErasureAsync is not null && coordination.Claims.TrueForAll(claim => claim.HandlesErasures);

        // An erasure or a repair has relied on a callback that is gone now.
        if (!handlesErasures && registration.HandlesErasuresSince != 0
            && await new RetainedEvents(registration.Cluster, registration.Name).HasNoticesAsync(stop).AnyContext())
            registration = registration with { Defects = registration.Defects | ReadModelDefects.MissedErasedEvents };
        var since = registration.HandlesErasuresSince == 0 ? registration.ReadAt : registration.HandlesErasuresSince;
        return projection.DropAcceptedDefects(registration) with
        {
            Subscription = registration.Subscription with { Tag = projection.Tag, MaxKeptBytes = projection.MaxKeptBytes }, HasQuery = true,
            Version = Math.Max(registration.Version, projection.Version), HandlesErasuresSince = handlesErasures ? since : 0,
        };
    }

    /// <summary>Carries out an operator's resume request once all clusters have it and all workers have stopped.</summary>
    /// <remarks>
    /// <paramref name="coordination"/> (the projection's offsets and claims) must have been read before the request was, so that
    /// writing to those keys fails if another reporter has carried out a later request meanwhile.
    /// </remarks>
    private async Task ExecuteResumeRequestAsync(ProjectionCoordination coordination, CancellationToken stop)
    {
        var clusters = projection.Journal.Topology!.Clusters;
        var all = await Task.WhenAll(clusters.Select(cluster => ProjectionRegistration.ReadAsync(cluster, projection.Name, stop)))
            .AnyContext();
        var own = all[clusterIndex];

        // Proceed only if the request is pending and does not come from a restored backup, if every cluster has the same request, and if
        // all registrations name this offset store.
        if (own.ResumeRaftClusterId != own.RaftClusterId
            || all.Any(other => other.ResumeRequestId != own.ResumeRequestId || !coordination.Owns(other)))
            return;

        // The request can have named another query since the last read.
        if (own.HasOtherQueryThan(projection.Tag)) return;
        if (coordination.OffsetSource?.LastResumeRequestId != own.ResumeRequestId)
        {
            // The request has not been carried out yet. Only the first cluster with a pending request changes the offsets, and the others
            // merely mark their request as done.
            if (!coordination.IsIdle || all.Take(clusterIndex).Any(other => other.HasResumeRequest)) return;
            await (own.ResumeFrom is { } target ? PrepareMoveAsync(coordination, target, stop) : PrepareResumeAsync(coordination, stop))
                .AnyContext();
            var source = coordination.OffsetSource?.MoveTo(coordination.RaftClusterId)
                ?? new(projection.Journal.Keys.Prefix, coordination.RaftClusterId, LastResumeRequestId: 0);
            source = source with { LastResumeRequestId = own.ResumeRequestId };
            if (!await coordination.TrySetAsync(source, own.ResumeFrom, stop).AnyContext()) return;
        }

        // Clearing the Raft cluster ID marks the request as done.
        var done = await AddOptionsAsync(
            own with { ResumeRaftClusterId = 0, OffsetsRaftClusterId = coordination.RaftClusterId }, coordination, stop).AnyContext();
        await own.TryReplaceAsync(done, stop).AnyContext();
        await ReadAsync(stop).AnyContext();
    }

    /// <summary>Accepts the read model's stored offsets, after rewinding those that a restore has lost.</summary>
    private async Task PrepareResumeAsync(ProjectionCoordination coordination, CancellationToken stop)
    {
        var stored = await WorkerOffsets.ClaimAsync(projection.Store, coordination.OffsetPrefix, SliceRange.All, stop).AnyContext();
        IWorkerOffsets offsets = projection.Database is null
            ? stored
            : await DatabaseOffsets.ClaimAsync(projection, coordination.OffsetPrefix, stored, isAccepted: true, stop).AnyContext();

        // Offsets of several clusters show that the projection has read a sharded journal, whose restored clusters an operator accepts.
        var isKnownRestore = offsets.Positions.ClusterIndexes.Count() > 1;
        for (var index = 0; index < projection.Journal.Topology!.Clusters.Length; index++)
            await new LostOffsets(projection.Journal).RewindAsync(offsets, index, isKnownRestore, stop).AnyContext();
    }

    /// <summary>Records how far the projection had come, and moves the offsets in its database.</summary>
    private async Task PrepareMoveAsync(ProjectionCoordination coordination, JournalPosition target, CancellationToken stop)
    {
        await new ReplayMark(projection.Store, coordination.OffsetPrefix).RaiseAsync(coordination.TryReadPositions(), stop).AnyContext();
        if (projection.Database is not null)
            await DatabaseOffsets.ReplaceAsync(projection, coordination.OffsetPrefix, target, IsStillRequestedAsync, stop).AnyContext();

        async Task<bool> IsStillRequestedAsync() =>
            (await coordination.ReadAgainAsync(stop).AnyContext()).OffsetSource == coordination.OffsetSource;
    }
}
