using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.StateMachine.Journal.Changes;

namespace ActorQuorum.StateMachine.Journal;

/// <summary>Applies the journal steps that change a persistence ID's <see cref="IdRecord"/>.</summary>
internal static class IdRecordSteps
{
    public static ChangeResult Apply(StoreIdRecordStep step, JournalChangeContext context)
    {
        if (!context.Owns(step.Id)) return ChangeResult.OtherCluster;
        var stored = context.ReadRecord(step.Id);
        if (step.IsImport && (stored.Head > 0 || stored.IsErasing)) return ChangeResult.Outdated;

        // Ignore a copy if the ID is being erased, if the journal is not sharded (Share is null), or if the ID's slice (its group of
        // persistence IDs) is settled. Settled means that all its records have already been copied here, so a late copy could only
        // resurrect an ID that has since been erased.
        if (!step.IsImport && (stored.IsErasing || context.Share?.IsSettled(Slices.Of(step.Id)) != false)) return ChangeResult.Done;
        if (stored.CreatedAt == 0 || step.IsImport) Create(step, context, stored);
        else MergeInto(step, context, stored);
        return ChangeResult.Done;
    }

    public static ChangeResult Apply(DeleteEventsStep step, JournalChangeContext context)
    {
        if (step.RequiresOwnership && !context.Owns(step.Id)) return ChangeResult.OtherCluster;

        // An erasing step requires that the erasure has begun. Any other step requires the ID that the sender has read: it is not being
        // erased, it has not been erased and reused (CreatedAt), and it has events up to To. CreatedAt is zero if the ID does not exist.
        var record = context.ReadRecord(step.Id);
        var isErasure = step.To == DeleteEventsStep.Erasing;
        var isExpectedRecord = isErasure
            ? record.IsErasing
            : !record.IsErasing && record.CreatedAt == step.CreatedAt && record.Head >= step.To;
        if (!isExpectedRecord || record.CreatedAt == 0) return ChangeResult.Outdated;
        var changed = isErasure ? record : record.Delete(step.To, step.Writer, step.NeedsSnapshot, isColocated: step.ChecksSnapshot);
        if (step.ChecksSnapshot && changed != record && context.Index.Count(context.Keys.Snapshots(step.Id, step.To)) == 0)
            return ChangeResult.NoSnapshot;
        var copies = isErasure ? null : ProjectionRetention.Plan(context, step.Batch, step.Trim);
        if (copies is { Count: > 0 } && ProjectionRetention.MeasureGrowth(context, copies, step.Batch) > context.AvailableBytes)
            return ChangeResult.NoSpace;
        var outcome = step.Batch?.Apply(context.Index, context.Revision, canErase: true)
            ?? step.Trim?.Apply(context.Index, context.Revision);
        context.HasChanged = outcome?.HasChanged == true;
        if (copies is not null) ProjectionRetention.Store(context, copies);

        // A step without a Batch or a Trim writes the record even if it is unchanged. That creates a revision, so the replay of stored logs
        // depends on it.
        if (changed != record || outcome is null) context.Put(step.Id, changed);
        return ChangeResult.Done;
    }

    public static ChangeResult Apply(ReleaseDependenciesStep step, JournalChangeContext context)
    {
        if (!context.Owns(step.Id)) return ChangeResult.OtherCluster;
        var record = context.ReadRecord(step.Id);
        if (record.IsErasing || record.CreatedAt != step.CreatedAt) return ChangeResult.Outdated;
        var changed = record with { SnapshotClusters = record.SnapshotClusters & ~step.EmptiedClusters };
        if (step.SnapshotUnneededAt == record.DeletedTo) changed = changed with { NeedsSnapshot = false };
        if (step.HasNoEarlierEvents && record.Earlier is { } earlier && earlier.Head <= record.DeletedTo)
            changed = changed with { Earlier = earlier with { Cluster = EarlierEvents.Nowhere } };
        if (changed != record) context.Put(step.Id, changed);
        return ChangeResult.Done;
    }

    /// <summary>Overwrites the record without decoding it, so that a corrupt record can be erased too.</summary>
    public static ChangeResult Apply(BeginErasureStep step, JournalChangeContext context)
    {
        if (step.RequiresOwnership && !context.Owns(step.Id)) return ChangeResult.OtherCluster;
        var exists = context.Find(context.Keys.Head(step.Id)) is not null;
        if (exists) ProjectionRetention.CountErasure(context);
        if (step.RequiresOwnership || exists) context.Put(step.Id, IdRecord.None with { IsErasing = true });
        return ChangeResult.Done;
    }

    /// <summary>Overwrites the record without decoding it, so that a corrupt record can be erased too.</summary>
    public static ChangeResult Apply(AnnounceErasureStep step, JournalChangeContext context)
    {
        if (!context.Owns(step.Id)) return ChangeResult.OtherCluster;
        if (step.ModifiedAt is { } expected && (context.Find(context.Keys.Head(step.Id))?.ModRevision ?? 0) != expected)
            return ChangeResult.Outdated;
        ProjectionRetention.LeaveNotices(context, step.Id, step.PersistenceId);
        context.Put(step.Id, IdRecord.None with { IsErasing = true });
        return ChangeResult.Done;
    }

    public static ChangeResult Apply(AwaitRepairStep step, JournalChangeContext context)
    {
        if (!context.Owns(step.Id)) return ChangeResult.OtherCluster;
        if (!context.ReadRecord(step.Id).IsErasing) return ChangeResult.Outdated;
        var repairs = Repair.DecodeAll(context.Keys, (context.Find(context.Keys.Repairs)?.Value ?? default).Span);
        repairs.Add(new(context.IssueOffset(), Slices.Of(step.Id), step.Tags));
        context.Put(context.Keys.Repairs, Repair.EncodeAll(repairs));
        context.Put(step.Id, IdRecord.AwaitingRepair);
        return ChangeResult.Done;
    }

    /// <summary>
    /// Stores the record, and adds the ID to the journal's list of persistence IDs. For a copy, the list entry includes the highest
    /// sequence number (the head), which says that another cluster has earlier events.
    /// </summary>
    private static void Create(StoreIdRecordStep step, JournalChangeContext context, IdRecord stored)
    {
        context.Put(step.Id, step.Record with { SnapshotClusters = step.Record.SnapshotClusters | stored.SnapshotClusters });
        if (step.Record.Head == 0 || step.Record.IsErasing) return;
        var listEntry = new PackedWriter().Text(step.PersistenceId);
        if (!step.IsImport) listEntry.Number(step.Record.Head);
        context.Put(context.Keys.Id(step.Id), listEntry.Written.ToArray());
    }

    /// <summary>
    /// Merges the copied record into the record that an actor created by writing here before the copy arrived. The reference to the
    /// previous owner's events (<see cref="IdRecord.Earlier"/>) is adopted only if those events end at the sequence number from which the
    /// actor continued.
    /// </summary>
    private static void MergeInto(StoreIdRecordStep step, JournalChangeContext context, IdRecord stored)
    {
        var copied = step.Record;
        var listEntry = context.Find(context.Keys.Id(step.Id));
        var earlierHead = listEntry is null ? 0 : Head.DecodeEarlier(listEntry.Key, listEntry.Value.Span);

        // Skip a copy that has already been merged. Also skip it if the actor here started from zero although the copy has events, because
        // those events then belong to a different incarnation of the ID.
        var isOtherIncarnation = earlierHead == 0 && copied.Head > 0;
        if (stored.Earlier is not null || isOtherIncarnation) return;
        var completed = stored with { SnapshotClusters = stored.SnapshotClusters | copied.SnapshotClusters };
        if (copied.Earlier is { } earlier && copied.Head == earlierHead)
            completed = completed.Delete(copied.DeletedTo, copied.DeletedWriter, copied.NeedsSnapshot) with { Earlier = earlier };
        if (completed != stored) context.Put(step.Id, completed);
    }
}
