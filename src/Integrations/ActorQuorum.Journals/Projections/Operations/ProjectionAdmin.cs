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
/// (the projection's state as the journal stores it) in every cluster, and the application acts on that. A request to resume or reposition
/// is called an order. Each operation needs all clusters, and is safe to retry.
/// <para>Terms:</para>
/// <list type="bullet">
/// <item>A projection passes journal events to a handler, usually to update a read model.</item>
/// <item>An erasure permanently removes all data of a persistence ID, and an import adds the events of an export file to the
/// journal.</item>
/// <item>The journal's map assigns slices (hash partitions of the persistence IDs) to clusters. A view (<c>JournalView</c>) is one version
/// of the map, and has a client for each cluster, called a part (<c>JournalPart</c>).</item>
/// <item>A <c>RaftId</c> is the ID of a Raft cluster, which a restore from backup changes.</item>
/// </list>
/// </remarks>
internal sealed class ProjectionAdmin(JournalRouter router)
{
    private const int MaxSkipped = 100;
    private const int MaxSearchedEvents = 100_000;

    public async Task<List<string>> ListNamesAsync(CancellationToken cancellationToken)
    {
        var view = await router.RequireAllAsync(cancellationToken).AnyContext();
        var names = await Task.WhenAll(view.Parts.Select(part => ProjectionRegistration.ListNamesAsync(part, cancellationToken)))
            .AnyContext();
        return [.. names.SelectMany(own => own).Distinct().Order(StringComparer.Ordinal)];
    }

    public async Task<ProjectionRegistration[]> ReadAsync(string name, CancellationToken cancellationToken)
    {
        var view = await router.RequireAllAsync(cancellationToken).AnyContext();
        return await Task.WhenAll(view.Parts.Select(part => ProjectionRegistration.ReadAsync(part, name, cancellationToken))).AnyContext();
    }

    public async Task<ProjectionReport> DescribeAsync(string name, CancellationToken cancellationToken)
    {
        var clusters = await ReadAsync(name, cancellationToken).AnyContext();
        List<FoundEvent> next = [];
        foreach (var stored in clusters)
            await foreach (var found in ProjectionProgress.ReadUnhandledAsync(stored, id: null, cancellationToken).Take(1).AnyContext())
                next.Add(found);
        return new(clusters, next.Count == 0 ? null : next.MinBy(found => found.Event.Timestamp));
    }

    /// <summary>
    /// Asks the application to stop a projection. It confirms the stop by setting <see cref="ProjectionRegistration.IsIdle"/>.
    /// </summary>
    public Task StopAsync(string name, CancellationToken cancellationToken) =>
        ChangeAsync(name, (stored, _) => Stop(stored, Halt.ByOperator), cancellationToken);

    /// <summary>Orders a projection to resume.</summary>
    /// <param name="name">The projection's name.</param>
    /// <param name="target">The position to resume from, or null for the current one.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <param name="query">The query that is meant from now on, or null to keep the registered one.</param>
    public async Task OrderAsync(string name, JournalPosition? target, CancellationToken cancellationToken, QueryChoice? query = null)
    {
        if (target is not null) await RequireIssuedAsync(target, cancellationToken).AnyContext();
        var order = (long)Scheduler.NewId();
        var lacksEvents = target == JournalPosition.Start && await HasDeletedEventsAsync(cancellationToken).AnyContext();
        await ChangeAsync(name, Order, cancellationToken).AnyContext();

        ProjectionRegistration Order(ProjectionRegistration stored, int cluster)
        {
            // OrderedIn marks the order as pending, and holds the Raft cluster ID so that a restore can be detected.
            var next = stored with { Halt = Halt.None, Problem = "", IsIdle = false, OrderedIn = stored.RaftId };

            // An order also acknowledges the losses (deleted events that could not be retained for the projection) and the other defects.
            // There are two exceptions for an order without a target, because the operator may not know of these problems: resuming any
            // stopped projection does not acknowledge the losses, and resuming after an operator's own stop does not clear the defects.
            if (target is not null || stored.Halt == Halt.None) next = next with { AcceptedLosses = stored.Counters.Losses };
            if (target is not null || stored.Halt != Halt.ByOperator)
                next = next with { Defects = lacksEvents ? Defects.LacksDeletedEvents : Defects.None, ErasedInBatches = [] };
            if (query is not null) next = next with { HasQuery = true, Slot = next.Slot with { Tag = query.Tag } };

            // The slot tells the cluster which deleted events to retain, and a limit of zero means that it is inactive. Use the default
            // until the application reports its limit.
            if (stored.Slot.MaxKeptBytes == 0)
                next = next with { Slot = next.Slot with { MaxKeptBytes = ProjectionPlan.DefaultMaxKeptBytes } };

            // Keep the target of a pending order, because its operator may already have emptied the read model.
            if (target is null) return next with { Order = order, Target = stored.OrderedIn == stored.RaftId ? stored.Target : null };
            var slot = next.Slot with { Positions = ProjectionSlot.At(target.GetOffset(cluster)) };
            return next with { Order = order, Target = target, Slot = slot, Skipped = target == JournalPosition.Start ? [] : next.Skipped };
        }
    }

    /// <summary>Returns the position after all stored events.</summary>
    public async Task<JournalPosition> FindEndAsync(CancellationToken cancellationToken)
    {
        var view = await router.RequireAllAsync(cancellationToken).AnyContext();
        var ends = view.Parts.Select(
            part => new JournalMetadata(part.NonUrgent, part.Keys, waitsForQuorum: false).ReadOffsetsAsync(cancellationToken));
        return new(SliceRange.All, PassedMoves: 0, [.. (await Task.WhenAll(ends).AnyContext()).Select(end => end.Issued.Last)]);
    }

    /// <summary>Whether any events have been deleted, so that a rebuild would miss them.</summary>
    public async Task<bool> HasDeletedEventsAsync(CancellationToken cancellationToken)
    {
        foreach (var part in (await router.RequireAllAsync(cancellationToken).AnyContext()).Parts)
            if (await DeletedEvents.ExistAsync(part, cancellationToken).AnyContext())
                return true;
        return false;
    }

    public async Task SkipAsync(string name, string persistenceId, long sequenceNr, CancellationToken cancellationToken)
    {
        foreach (var stored in await ReadAsync(name, cancellationToken).AnyContext())
        {
            var unhandled = ProjectionProgress.ReadUnhandledAsync(stored, id: null, cancellationToken);
            await foreach (var found in unhandled.Take(MaxSearchedEvents).AnyContext())
            {
                if (found.PersistenceId != persistenceId || found.Event.SequenceNr != sequenceNr) continue;
                await ProjectionRegistration.ChangeAsync(stored.Part, name, Skip, cancellationToken).AnyContext();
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
        foreach (var part in router.Current!.Parts) await new RetainedEvents(part, name).ReleaseAllAsync(cancellationToken).AnyContext();

        static ProjectionRegistration Remove(ProjectionRegistration stored, int cluster) => stored with
        {
            Halt = Halt.Removed, OrderedIn = 0, OffsetsIn = 0, Slot = stored.Slot with { MaxKeptBytes = 0 },
        };
    }

    /// <summary>Stops a projection because an import may repeat events that it has handled.</summary>
    public Task StopForImportAsync(string name, CancellationToken cancellationToken) =>
        ChangeAsync(name, (stored, _) => Stop(stored, Halt.AfterImport), cancellationToken);

    public Task AddDefectAsync(string name, Defects defect, CancellationToken cancellationToken) =>
        ChangeAsync(name, (stored, _) => stored with { Defects = stored.Defects | defect }, cancellationToken);

    /// <summary>
    /// Marks a registration as stopped. A more serious reason (a higher <see cref="Halt"/> value) is kept, so that an operator's stop does
    /// not hide it. A first stop clears <c>IsIdle</c>, so that the application must confirm it.
    /// </summary>
    private static ProjectionRegistration Stop(ProjectionRegistration stored, Halt reason) => stored with
    {
        Halt = reason > stored.Halt ? reason : stored.Halt, IsIdle = stored.IsIdle && stored.Halt != Halt.None, Problem = "",
    };

    private async Task RequireIssuedAsync(JournalPosition target, CancellationToken cancellationToken)
    {
        var view = await router.RequireAllAsync(cancellationToken).AnyContext();
        var isKnown = target.Slices == SliceRange.All && target.Offsets.Length <= view.Parts.Length
            && target.PassedMoves <= (view.Map?.SealedMoves ?? 0);
        for (var cluster = 0; isKnown && cluster < view.Parts.Length; cluster++)
            isKnown = await new LostOffsets(router).FindAsync([target], cluster, cancellationToken).AnyContext() is null;
        if (!isKnown)
            throw new QuorumException(QuorumError.Refused, "that is not an offset of the whole journal. Use one from `aq journal show`");
    }

    /// <summary>Changes the registration in every cluster, and starts again if a cluster was added meanwhile.</summary>
    private Task<bool> ChangeAsync(
        string name, Func<ProjectionRegistration, int, ProjectionRegistration> change, CancellationToken cancellationToken) =>
        router.RunAsync(
            async _ =>
            {
                var view = await router.RequireAllAsync(cancellationToken).AnyContext();
                foreach (var (cluster, part) in view.Parts.Index())
                    await ProjectionRegistration.ChangeAsync(part, name, stored => change(stored, cluster), cancellationToken).AnyContext();
                return await router.RequireAllAsync(cancellationToken).AnyContext() == view ? true : throw new StaleRouteException();
            },
            cancellationToken);
}
