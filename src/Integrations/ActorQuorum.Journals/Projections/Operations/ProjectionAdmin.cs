using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Projections;

/// <summary>The state of a projection as the application last reported it.</summary>
/// <param name="Clusters">The projection's registration in each cluster.</param>
/// <param name="Next">The oldest event that the projection has not handled, or null.</param>
internal sealed record ProjectionReport(ProjectionRegistration[] Clusters, FoundEvent? Next);

/// <summary>A query that an operator names.</summary>
/// <param name="Tag">The tag, or null for all events.</param>
internal sealed record QueryChoice(string? Tag);

/// <summary>Implements <c>aq journal projections</c>: lists, stops, repositions and removes the projections of a journal.</summary>
/// <remarks>
/// It never touches a projection's offsets, which may be in another store. Instead, it updates the <see cref="ProjectionRegistration"/>
/// (the projection's state as the journal stores it) in every cluster, and the application acts on that. Each operation needs all clusters,
/// and is safe to retry.
/// </remarks>
internal sealed class ProjectionAdmin(JournalRouter router)
{
    private const int MaxSkipped = 100;
    private const int MaxSearchedEvents = 100_000;

    public async Task<List<string>> ListNamesAsync(CancellationToken cancellationToken)
    {
        var topology = await router.RequireAllAsync(cancellationToken).AnyContext();
        var names = await Task.WhenAll(
            topology.Clusters.Select(cluster => ProjectionRegistration.ListNamesAsync(cluster, cancellationToken)))
            .AnyContext();
        return [.. names.SelectMany(own => own).Distinct().Order(StringComparer.Ordinal)];
    }

    public async Task<ProjectionRegistration[]> ReadAsync(string name, CancellationToken cancellationToken)
    {
        var topology = await router.RequireAllAsync(cancellationToken).AnyContext();
        return await Task.WhenAll(topology.Clusters.Select(cluster => ProjectionRegistration.ReadAsync(cluster, name, cancellationToken)))
            .AnyContext();
    }

    public async Task<ProjectionReport> DescribeAsync(string name, CancellationToken cancellationToken)
    {
        var registrations = await ReadAsync(name, cancellationToken).AnyContext();
        List<FoundEvent> next = [];
        foreach (var registration in registrations)
        {
            var unhandled = ProjectionProgress.ReadUnhandledAsync(registration, id: null, cancellationToken);
            await foreach (var found in unhandled.Take(1).AnyContext()) next.Add(found);
        }

        return new(registrations, next.Count == 0 ? null : next.MinBy(found => found.Event.Timestamp));
    }

    /// <summary>
    /// Asks the application to stop a projection. It confirms the stop by setting <see cref="ProjectionRegistration.IsIdle"/>.
    /// </summary>
    /// <remarks>
    /// A more serious reason (a higher <see cref="StopReason"/> value) is kept, so that an operator's stop does not hide it. A first stop
    /// clears <c>IsIdle</c>, so that the application must confirm it.
    /// </remarks>
    public Task StopAsync(string name, CancellationToken cancellationToken, StopReason reason = StopReason.ByOperator) => ChangeAsync(
        name,
        (registration, _) => registration with
        {
            StopReason = reason > registration.StopReason ? reason : registration.StopReason,
            IsIdle = registration.IsIdle && registration.StopReason != StopReason.None,
            Problem = "",
        },
        cancellationToken);

    /// <summary>Asks the application to resume a projection, optionally from another position.</summary>
    /// <param name="name">The projection's name.</param>
    /// <param name="target">The position to resume from, or null for the current one.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <param name="query">The query that is meant from now on, or null to keep the registered one.</param>
    public async Task RequestResumeAsync(
        string name, JournalPosition? target, CancellationToken cancellationToken, QueryChoice? query = null)
    {
        if (target is not null) await RequireIssuedAsync(target, cancellationToken).AnyContext();
        var requestId = (long)Scheduler.NewId();
        var lacksEvents = target == JournalPosition.Start && await HasDeletedEventsAsync(cancellationToken).AnyContext();
        await ChangeAsync(name, AddRequest, cancellationToken).AnyContext();

        ProjectionRegistration AddRequest(ProjectionRegistration old, int clusterIndex)
        {
            // Keep the target of a pending request, because its operator may already have emptied the read model.
            var pendingTarget = old.ResumeRaftClusterId == old.RaftClusterId ? old.ResumeFrom : null;

            // The Raft cluster ID marks the request as pending, and lets the application detect a restore.
            var updated = old with
            {
                StopReason = StopReason.None, Problem = "", IsIdle = false,
                ResumeRequestId = requestId, ResumeRaftClusterId = old.RaftClusterId, ResumeFrom = target ?? pendingTarget,
                Skipped = target == JournalPosition.Start ? [] : old.Skipped,
                HasQuery = old.HasQuery || query is not null,
                Subscription = new(
                    Tag: query is null ? old.Subscription.Tag : query.Tag,
                    // An inactive projection gets the default limit, so that deleted events are retained until the application reports its
                    // own.
                    MaxKeptBytes: old.IsActive ? old.Subscription.MaxKeptBytes : ProjectionSettings.DefaultMaxKeptBytes,
                    Positions: target is null ? old.Subscription.Positions : ProjectionSlot.At(target.GetOffset(clusterIndex))),
            };

            // The request also acknowledges the losses (deleted events that could not be retained) and the other defects. There are two
            // exceptions for a request without a target, because the operator may not know of these problems: resuming any stopped
            // projection does not acknowledge the losses, and resuming after an operator's own stop does not clear the defects.
            if (target is not null || old.StopReason == StopReason.None) updated = updated with { AcceptedLosses = old.Counters.Losses };
            if (target is null && old.StopReason == StopReason.ByOperator) return updated;
            return updated with
            {
                Defects = lacksEvents ? ReadModelDefects.LacksDeletedEvents : ReadModelDefects.None, ErasedInBatches = [],
            };
        }
    }

    /// <summary>Returns the position after all stored events.</summary>
    public async Task<JournalPosition> FindEndAsync(CancellationToken cancellationToken)
    {
        var topology = await router.RequireAllAsync(cancellationToken).AnyContext();
        var ends = topology.Clusters.Select(
            cluster => new JournalMetadata(cluster.Store, cluster.Keys).ReadOffsetsAsync(cancellationToken));
        return new(SliceRange.All, PassedMoves: 0, [.. (await Task.WhenAll(ends).AnyContext()).Select(end => end.Issued.Last)]);
    }

    /// <summary>Whether any events have been deleted, so that a rebuild would miss them.</summary>
    public async Task<bool> HasDeletedEventsAsync(CancellationToken cancellationToken)
    {
        foreach (var cluster in (await router.RequireAllAsync(cancellationToken).AnyContext()).Clusters)
            if (await DeletedEvents.ExistAsync(cluster, cancellationToken).AnyContext())
                return true;
        return false;
    }

    public async Task SkipAsync(string name, string persistenceId, long sequenceNr, CancellationToken cancellationToken)
    {
        foreach (var registration in await ReadAsync(name, cancellationToken).AnyContext())
        {
            var unhandled = ProjectionProgress.ReadUnhandledAsync(registration, id: null, cancellationToken);
            await foreach (var found in unhandled.Take(MaxSearchedEvents).AnyContext())
            {
                if (found.PersistenceId != persistenceId || found.Event.SequenceNr != sequenceNr) continue;
                await ProjectionRegistration.ChangeAsync(registration.Cluster, name, Skip, cancellationToken).AnyContext();
                return;

                ProjectionRegistration Skip(ProjectionRegistration current) =>
                    current with { Skipped = [.. current.Skipped.Union([found.Offset]).TakeLast(MaxSkipped)] };
            }
        }

        throw new QuorumException(QuorumError.Refused, "that event is not among the projection's next events. Check its error message");
    }

    /// <summary>
    /// Removes a projection and frees its retained events. A tombstone stays, so that an application that still has the projection does not
    /// continue as if it had missed nothing.
    /// </summary>
    public async Task RemoveAsync(string name, CancellationToken cancellationToken)
    {
        await ChangeAsync(name, Remove, cancellationToken).AnyContext();
        foreach (var cluster in router.Topology!.Clusters)
            await new RetainedEvents(cluster, name).ReleaseAllAsync(cancellationToken).AnyContext();

        static ProjectionRegistration Remove(ProjectionRegistration registration, int clusterIndex) => registration with
        {
            StopReason = StopReason.Removed, ResumeRaftClusterId = 0, OffsetsRaftClusterId = 0,
            Subscription = registration.Subscription with { MaxKeptBytes = 0 },
        };
    }

    public Task AddDefectAsync(string name, ReadModelDefects defect, CancellationToken cancellationToken) =>
        ChangeAsync(name, (registration, _) => registration with { Defects = registration.Defects | defect }, cancellationToken);

    private async Task RequireIssuedAsync(JournalPosition target, CancellationToken cancellationToken)
    {
        var topology = await router.RequireAllAsync(cancellationToken).AnyContext();
        var isKnown = target.Slices == SliceRange.All && target.Offsets.Length <= topology.Clusters.Length
            && target.PassedMoves <= (topology.Map?.SealedMoves ?? 0);
        for (var clusterIndex = 0; isKnown && clusterIndex < topology.Clusters.Length; clusterIndex++)
            isKnown = await new LostOffsets(router).FindAsync([target], clusterIndex, cancellationToken).AnyContext() is null;
        if (!isKnown)
            throw new QuorumException(QuorumError.Refused, "that is not an offset of the whole journal. Use one from `aq journal show`");
    }

    /// <summary>Changes the registration in every cluster, and starts again if a cluster was added meanwhile.</summary>
    private Task<bool> ChangeAsync(
        string name, Func<ProjectionRegistration, int, ProjectionRegistration> change, CancellationToken cancellationToken) =>
        router.RunAsync(
            async _ =>
            {
                var topology = await router.RequireAllAsync(cancellationToken).AnyContext();
                foreach (var (clusterIndex, cluster) in topology.Clusters.Index())
                    await ProjectionRegistration.ChangeAsync(
                        cluster, name, registration => change(registration, clusterIndex), cancellationToken).AnyContext();
                return await router.RequireAllAsync(cancellationToken).AnyContext() == topology ? true : throw new StaleRouteException();
            },
            cancellationToken);
}
