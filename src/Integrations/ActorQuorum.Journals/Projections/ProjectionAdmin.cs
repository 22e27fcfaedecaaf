using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Journal;
using ActorQuorum.StateMachine.Journal.Slots;

namespace ActorQuorum.Journals.Projections;

/// <summary>The state of a projection as the application last reported it.</summary>
/// <param name="Clusters">The projection's registration in each cluster.</param>
/// <param name="Next">The oldest event that the projection has not handled, or null.</param>
internal sealed record ProjectionReport(ProjectionRegistration[] Clusters, FoundEvent? Next);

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
    private const int FirstPageIds = 32;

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
            await foreach (var found in ReadUnhandledAsync(stored, cancellationToken).Take(1).AnyContext())
                next.Add(found);
        return new(clusters, next.Count == 0 ? null : next.MinBy(found => found.Event.Timestamp));
    }

    /// <summary>
    /// Asks the application to stop a projection. It confirms the stop by setting <see cref="ProjectionRegistration.IsIdle"/>.
    /// </summary>
    public Task StopAsync(string name, CancellationToken cancellationToken) =>
        ChangeAsync(name, (stored, _) => Stop(stored, Halt.ByOperator), cancellationToken);

    /// <summary>Orders a projection to resume from <paramref name="target"/>, or from its current position if that is null.</summary>
    public async Task OrderAsync(string name, JournalPosition? target, CancellationToken cancellationToken)
    {
        if (target is not null) await RequireIssuedAsync(target, cancellationToken).AnyContext();
        var order = (long)Scheduler.NewId();

        // A new name can take over the read model of another projection, including the events that the journal has lost since.
        var mayInheritLostEvents = await MayAnyContainLostEventsAsync(cancellationToken).AnyContext();
        await ChangeAsync(name, Order, cancellationToken).AnyContext();
        if (target == JournalPosition.Start) await ClearErasureFiltersAsync(name, cancellationToken).AnyContext();

        ProjectionRegistration Order(ProjectionRegistration stored, int cluster)
        {
            // OrderedIn marks the order as pending, and holds the Raft cluster ID so that a restore can be detected.
            var next = stored with { Halt = Halt.None, Problem = "", IsIdle = false, OrderedIn = stored.RaftId };

            // An order also acknowledges the losses (deleted events that could not be retained for the projection) and the other defects.
            // There are two exceptions for an order without a target, because the operator may not know of these problems: resuming any
            // stopped projection does not acknowledge the losses, and resuming after an operator's own stop does not clear the defects.
            if (target is not null || stored.Halt == Halt.None) next = next with { AcceptedLosses = stored.Counters.Losses };
            if (target is not null || stored.Halt != Halt.ByOperator) next = next with { Defects = Defects.None, ErasedInBatches = [] };

            // Record the Raft cluster ID and the erasure count from which the read model starts.
            if (!stored.Exists && !mayInheritLostEvents) next = next with { Origin = (stored.RaftId, 0) };

            // The slot tells the cluster which deleted events to retain, and a limit of zero means that it is inactive. Retain all deleted
            // events until the application reports its query and its limit.
            if (stored.Slot.MaxKeptBytes == 0)
                next = next with { Slot = stored.Slot with { Tag = null, MaxKeptBytes = ProjectionPlan.DefaultMaxKeptBytes } };

            // Keep the target of a pending order, because its operator may already have emptied the read model.
            if (target is null) return next with { Order = order, Target = stored.OrderedIn == stored.RaftId ? stored.Target : null };
            var slot = next.Slot with { Positions = ProjectionSlot.At(target.GetOffset(cluster)) };
            next = next with { Order = order, Target = target, Slot = slot, RetainedErasures = 0 };
            return target == JournalPosition.Start ? next with { Origin = (stored.RaftId, stored.Counters.Erasures), Skipped = [] } : next;
        }
    }

    /// <summary>Returns the position after all stored events.</summary>
    public async Task<JournalPosition> FindEndAsync(CancellationToken cancellationToken)
    {
        var view = await router.RequireAllAsync(cancellationToken).AnyContext();
        var ends = view.Parts.Select(
            part => new JournalQueries(part.NonUrgent, part.Keys, isLive: false).ReadOffsetsAsync(cancellationToken));
        return new(SliceRange.All, PassedMoves: 0, [.. (await Task.WhenAll(ends).AnyContext()).Select(end => end.Issued.Last)]);
    }

    /// <summary>
    /// Whether any events have been deleted, so that a rebuild would miss them. This can read the records of all persistence IDs.
    /// </summary>
    public async Task<bool> HasDeletedEventsAsync(CancellationToken cancellationToken)
    {
        // The key kind 'h' holds one record per persistence ID.
        var heads = PersistenceKeys.WithPrefix(router.Keys.Key('h'));
        foreach (var part in (await router.RequireAllAsync(cancellationToken).AnyContext()).Parts)
        {
            await foreach (var page in new StoreReader(part.NonUrgent).ReadPagesAsync(heads, FirstPageIds, cancellationToken).AnyContext())
                if (page.Any(head => IdRecord.Decode(head).DeletedTo > 0))
                    return true;
        }

        return false;
    }

    public async Task SkipAsync(string name, string persistenceId, long sequenceNr, CancellationToken cancellationToken)
    {
        foreach (var stored in await ReadAsync(name, cancellationToken).AnyContext())
        {
            await foreach (var found in ReadUnhandledAsync(stored, cancellationToken).Take(MaxSearchedEvents).AnyContext())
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
        await ClearErasureFiltersAsync(name, cancellationToken).AnyContext();

        static ProjectionRegistration Remove(ProjectionRegistration stored, int cluster) => stored with
        {
            Halt = Halt.Removed, OrderedIn = 0, OffsetsIn = 0, Origin = default, Slot = stored.Slot with { MaxKeptBytes = 0 },
        };
    }

    /// <summary>Stops the projections that may already have handled some of an import's events, and returns their names.</summary>
    public Task<List<string>> StopForImportAsync(IReadOnlyCollection<NewEvents> events, CancellationToken cancellationToken)
    {
        return ChangeAffectedAsync(MayHaveHandledAsync, stored => Stop(stored, Halt.AfterImport), cancellationToken);

        async Task<bool> MayHaveHandledAsync(ProjectionRegistration stored)
        {
            var selected = events.Where(next => next.Tag == stored.Slot.Tag).ToList();
            if (selected.Count == 0) return false;
            if (await RollbackGuard.MayBeUnnoticedAsync(router, stored, cancellationToken).AnyContext()) return true;
            return selected.Exists((await ErasedIdFilter.ReadAsync(stored, cancellationToken).AnyContext()).MayContain);
        }
    }

    /// <summary>
    /// Flags the projections that may never see some events of <paramref name="ids"/>, and returns their names. The import lacks the
    /// deleted events of those IDs, and an erasure has removed the copies that were retained for the projection. Setting the accepted
    /// losses to -1 makes the projection report a gap.
    /// </summary>
    public Task<List<string>> MarkGapsAsync(IReadOnlyCollection<string> ids, CancellationToken cancellationToken) => ChangeAffectedAsync(
        async stored => stored.RetainedErasures > 0
            && ids.Any((await ErasedIdFilter.ReadAsync(stored, cancellationToken).AnyContext()).MayContain),
        stored => stored with { AcceptedLosses = -1 }, cancellationToken);

    /// <summary>Changes each projection that is affected in one of its clusters. Returns their names.</summary>
    private async Task<List<string>> ChangeAffectedAsync(
        Func<ProjectionRegistration, Task<bool>> isAffectedAsync, Func<ProjectionRegistration, ProjectionRegistration> change,
        CancellationToken cancellationToken)
    {
        List<string> changed = [];
        foreach (var name in await ListNamesAsync(cancellationToken).AnyContext())
        {
            foreach (var stored in await ReadAsync(name, cancellationToken).AnyContext())
            {
                if (stored is not { Exists: true, Halt: not Halt.Removed } || !await isAffectedAsync(stored).AnyContext()) continue;
                await ChangeAsync(name, (current, _) => change(current), cancellationToken).AnyContext();
                changed.Add(name);
                break;
            }
        }

        return changed;
    }

    private async Task<bool> MayAnyContainLostEventsAsync(CancellationToken cancellationToken)
    {
        try
        {
            foreach (var name in await ListNamesAsync(cancellationToken).AnyContext())
            {
                var clusters = await ReadAsync(name, cancellationToken).AnyContext();
                if (clusters.Any(stored => stored is { Exists: true, MayContainLostEvents: true })) return true;
            }

            return false;
        }
        catch (InvalidDataException)
        {
            // Another projection's corrupt registration must not prevent an order.
            return true;
        }
    }

    private async Task ClearErasureFiltersAsync(string name, CancellationToken cancellationToken)
    {
        foreach (var stored in await ReadAsync(name, cancellationToken).AnyContext())
            await ErasedIdFilter.ClearAsync(stored, cancellationToken).AnyContext();
    }

    /// <summary>
    /// Marks a registration as stopped. A more serious reason (a higher <see cref="Halt"/> value) is kept, so that an operator's stop does
    /// not hide it. A first stop clears <c>IsIdle</c>, so that the application must confirm it.
    /// </summary>
    private static ProjectionRegistration Stop(ProjectionRegistration stored, Halt reason) => stored with
    {
        Halt = reason > stored.Halt ? reason : stored.Halt, IsIdle = stored.IsIdle && stored.Halt != Halt.None, Problem = "",
    };

    private static async IAsyncEnumerable<FoundEvent> ReadUnhandledAsync(
        ProjectionRegistration stored, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var (part, name, slot) = stored;
        var queries = new JournalQueries(part.NonUrgent, part.Keys, isLive: false)
        {
            EntryFilter = entry => slot.Needs(entry.Id, entry.LastOffset),
            ReadRetainedEvents = (after, last, token) => new RetainedEvents(part, name)
                .ReadAsync(new(part.NonUrgent), SliceRange.All, after, last, token),
        };
        var (issued, _) = await queries.ReadOffsetsAsync(cancellationToken).AnyContext();
        var start = slot.Positions.Min(slices => slices.Offset);

        // If a restore has lost the projection's offset, continue after the last offset that survived that restore.
        if (!issued.Contains(start)) start = issued.FindEndOfEra(start);
        await foreach (var page in queries.ByTagAsync(slot.Tag, start, cancellationToken).AnyContext())
            foreach (var found in page.Where(found => slot.Needs(KeyName.Of(found.PersistenceId), found.Offset)))
                yield return found;
    }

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
