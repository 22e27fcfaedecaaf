using ActorQuorum.Commands;

namespace ActorQuorum.StateMachine.Journal;

/// <summary>
/// A journal step that stores the metadata of a persistence ID (its <see cref="IdRecord"/>) in the cluster that owns the ID. The record is
/// either created by an import, or copied from the previous owner after a sharded journal has reassigned the ID to this cluster.
/// </summary>
/// <param name="PersistenceId">The persistence ID. It is needed only if the record has events.</param>
/// <param name="Id">The persistence ID as it is encoded in keys.</param>
/// <param name="Record">The record.</param>
/// <param name="IsImport">True for an import, which requires that the persistence ID has no events yet.</param>
internal sealed record StoreIdRecordStep(string PersistenceId, KeyName Id, IdRecord Record, bool IsImport) : IJournalStep
{
    public const int Kind = 0;

    public static StoreIdRecordStep Read(ref PackedReader reader, ReadOnlyMemory<byte> request) =>
        new(reader.Text(), reader.Name(request), IdRecord.Decode(default, reader.Bytes(), createdAt: 0), reader.Number() != 0);

    public void WriteTo(PackedWriter request) =>
        request.Number(Kind).Text(PersistenceId).Bytes(Id.Span).Bytes(Record.Encode()).Number(IsImport ? 1 : 0);

    public ChangeResult Apply(JournalChangeContext context)
    {
        if (!context.Owns(Id)) return ChangeResult.OtherCluster;
        var stored = context.ReadRecord(Id);
        if (IsImport && (stored.Head > 0 || stored.IsErasing)) return ChangeResult.Outdated;

        // Ignore a copy if the ID is being erased, if the journal is not sharded (Share is null), or if the ID's slice (its group of
        // persistence IDs) is settled. Settled means that all its records have already been copied here, so a late copy could only
        // resurrect an ID that has since been erased.
        if (!IsImport && (stored.IsErasing || context.Share?.IsSettled(Slices.Of(Id)) != false)) return ChangeResult.Done;
        if (stored.CreatedAt == 0 || IsImport) Create(context, stored);
        else MergeInto(context, stored);
        return ChangeResult.Done;
    }

    /// <summary>
    /// Stores the record, and adds the ID to the journal's list of persistence IDs. For a copy, the list entry includes the highest
    /// sequence number (the head), which says that another cluster has earlier events.
    /// </summary>
    private void Create(JournalChangeContext context, IdRecord stored)
    {
        context.Put(Id, Record with { SnapshotClusters = Record.SnapshotClusters | stored.SnapshotClusters });
        if (Record.Head == 0 || Record.IsErasing) return;
        var listEntry = new PackedWriter().Text(PersistenceId);
        if (!IsImport) listEntry.Number(Record.Head);
        context.Put(context.Keys.Id(Id), listEntry.Written.ToArray());
    }

    /// <summary>
    /// Merges the copied record into the record that an actor created by writing here before the copy arrived. The reference to the
    /// previous owner's events (<see cref="IdRecord.Earlier"/>) is adopted only if those events end at the sequence number from which the
    /// actor continued.
    /// </summary>
    private void MergeInto(JournalChangeContext context, IdRecord stored)
    {
        var listEntry = context.Find(context.Keys.Id(Id));
        var earlierHead = listEntry is null ? 0 : Head.DecodeEarlier(listEntry.Key, listEntry.Value.Span);

        // Skip a copy that has already been merged. Also skip it if the actor here started from zero although the copy has events, because
        // those events then belong to a different incarnation of the ID.
        var isOtherIncarnation = earlierHead == 0 && Record.Head > 0;
        if (stored.Earlier is not null || isOtherIncarnation) return;
        var completed = stored with { SnapshotClusters = stored.SnapshotClusters | Record.SnapshotClusters };
        if (Record.Earlier is { } earlier && Record.Head == earlierHead)
            completed = completed.Delete(Record.DeletedTo, Record.DeletedWriter, Record.NeedsSnapshot) with { Earlier = earlier };
        if (completed != stored) context.Put(Id, completed);
    }
}
