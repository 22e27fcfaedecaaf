using ActorQuorum.Commands;

namespace ActorQuorum.StateMachine.Journal;

/// <summary>
/// A journal step that stores the metadata of a persistence ID (its <see cref="IdRecord"/>) in the cluster that owns the ID. The record is
/// either copied from the previous owner after a move, or created by an import.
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

        // Once all records of the ID's slice (its group of persistence IDs) have been copied here, the slice is settled. A late copy is
        // then ignored, because it could resurrect an ID that has since been erased.
        if (!IsImport && (stored.IsErasing || context.Share?.IsSettled(Slices.Of(Id)) != false)) return ChangeResult.Done;
        if (stored.CreatedAt == 0 || IsImport) Create(context, stored);
        else MergeInto(context, stored);
        return ChangeResult.Done;
    }

    /// <summary>
    /// Stores the record, and adds the ID to the list of persistence IDs, through which older releases find its earlier events.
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
    /// Merges the copied record into the one that a writer created before the copy arrived. The earlier events are adopted only if they end
    /// at the sequence number from which that writer continued.
    /// </summary>
    private void MergeInto(JournalChangeContext context, IdRecord stored)
    {
        var listEntry = context.Find(context.Keys.Id(Id));
        var earlierHead = listEntry is null ? 0 : Head.DecodeEarlier(listEntry.Key, listEntry.Value.Span);

        // If the writer here started from zero although the copied record has events, those events belong to a different incarnation of the
        // ID.
        var isOtherIncarnation = earlierHead == 0 && Record.Head > 0;
        if (stored.Earlier is not null || isOtherIncarnation) return;
        var completed = stored with { SnapshotClusters = stored.SnapshotClusters | Record.SnapshotClusters };
        if (Record.Earlier is { } earlier && Record.Head == earlierHead)
            completed = completed.Delete(Record.DeletedTo, Record.DeletedWriter, Record.NeedsSnapshot) with { Earlier = earlier };
        if (completed != stored) context.Put(Id, completed);
    }
}
