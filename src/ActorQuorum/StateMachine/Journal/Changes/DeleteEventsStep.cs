using ActorQuorum.Commands;
using ActorQuorum.StateMachine.Journal.Changes;

namespace ActorQuorum.StateMachine.Journal;

/// <summary>
/// A journal step that records up to which sequence number a persistence ID is deleted, and deletes some of those events in the same
/// revision. Doing both atomically ensures that the <see cref="IdRecord"/> explains every missing event, even if the cluster is restored in
/// the middle of a delete. Events that projections still need are copied first; see <see cref="ProjectionRetention"/>.
/// </summary>
/// <param name="Id">The persistence ID.</param>
/// <param name="CreatedAt">The <see cref="IdRecord.CreatedAt"/> that the sender has read.</param>
/// <param name="To">The last event to delete, or <see cref="Erasing"/>.</param>
internal sealed record DeleteEventsStep(KeyName Id, long CreatedAt, long To) : IJournalStep
{
    public const int Kind = 1;

    /// <summary>
    /// A value for <see cref="To"/> that deletes the events only if the persistence ID is being erased (removed without a trace).
    /// </summary>
    public const long Erasing = long.MaxValue;

    private const int OwnerFlag = 1;
    private const int NeedsSnapshotFlag = 2;
    private const int ChecksSnapshotFlag = 4;

    /// <inheritdoc cref="IdRecord.DeletedWriter"/>
    /// <summary>The fingerprint (a short hash) of the actor incarnation that wrote the last deleted event, or zero.</summary>
    public int Writer { get; init; }

    /// <summary>
    /// Whether this cluster must own the persistence ID in a sharded journal. Without that check, the <see cref="IdRecord"/> may already
    /// have been copied to a new owner, which would miss this delete.
    /// </summary>
    public bool RequiresOwnership { get; init; }

    /// <inheritdoc cref="IdRecord.NeedsSnapshot"/>
    /// <summary>
    /// Whether a snapshot replaces the deleted events, so that a recovery without that snapshot would produce a wrong state.
    /// </summary>
    public bool NeedsSnapshot { get; init; }

    /// <summary>Whether the step must verify that the snapshot exists in this cluster and journal.</summary>
    public bool ChecksSnapshot { get; init; }

    /// <summary>The event records (each the events of one atomic write) to delete entirely, or null.</summary>
    public DeleteBatch? Batch { get; init; }

    /// <summary>
    /// The event record from which only the first events are deleted, or null. A step cannot have both this and a <see cref="Batch"/>.
    /// </summary>
    public RecordTrim? Trim { get; init; }

    public static DeleteEventsStep Read(ref PackedReader reader, ReadOnlyMemory<byte> request, string prefix)
    {
        var delete = new DeleteEventsStep(reader.Name(request), reader.Number(), reader.Number()) { Writer = reader.Fingerprint() };
        var flags = reader.Number();
        var batch = reader.Bytes(request);
        var trim = reader.Bytes(request);
        delete = delete with
        {
            RequiresOwnership = (flags & OwnerFlag) != 0,
            NeedsSnapshot = (flags & NeedsSnapshotFlag) != 0,
            ChecksSnapshot = (flags & ChecksSnapshotFlag) != 0,
            Batch = batch.IsEmpty ? null : DeleteBatch.Read(batch) ?? throw reader.Corrupt(),
            Trim = trim.IsEmpty ? null : RecordTrim.Read(trim) ?? throw reader.Corrupt(),
        };

        // Permissions are checked only for the outer request's key prefix, so the nested request must use the same one.
        var innerPrefix = delete.Batch?.Keys.Prefix ?? delete.Trim?.Keys.Prefix ?? prefix;
        return delete.To >= 0 && innerPrefix == prefix && (batch.IsEmpty || trim.IsEmpty) ? delete : throw reader.Corrupt();
    }

    public void WriteTo(PackedWriter request)
    {
        var flags =
            (RequiresOwnership ? OwnerFlag : 0) + (NeedsSnapshot ? NeedsSnapshotFlag : 0) + (ChecksSnapshot ? ChecksSnapshotFlag : 0);
        request.Number(Kind).Bytes(Id.Span).Number(CreatedAt).Number(To).Fingerprint(Writer).Number(flags);
        request.Bytes(Batch is null ? [] : Batch.Encode().Written).Bytes(Trim is null ? [] : Trim.Encode().Written);
    }

    public ChangeResult Apply(JournalChangeContext context)
    {
        if (RequiresOwnership && !context.Owns(Id)) return ChangeResult.OtherCluster;

        // An erasing step requires that the erasure has begun. Any other step requires the ID that the sender has read: it is not being
        // erased, it has not been erased and reused (CreatedAt), and it has events up to To. CreatedAt is zero if the ID does not exist.
        var record = context.ReadRecord(Id);
        var isExpectedRecord = To == Erasing ? record.IsErasing : !record.IsErasing && record.CreatedAt == CreatedAt && record.Head >= To;
        if (!isExpectedRecord || record.CreatedAt == 0) return ChangeResult.Outdated;
        var changed = To == Erasing ? record : record.Delete(To, Writer, NeedsSnapshot, isColocated: ChecksSnapshot);
        if (ChecksSnapshot && changed != record && context.Index.Count(context.Keys.Snapshots(Id, To)) == 0) return ChangeResult.NoSnapshot;
        var copies = To == Erasing ? null : ProjectionRetention.Plan(context, Batch, Trim);
        if (copies is { Count: > 0 } && ProjectionRetention.MeasureGrowth(context, copies, Batch) > context.AvailableBytes)
            return ChangeResult.NoSpace;
        var outcome = Batch?.Apply(context.Index, context.Revision, canErase: true) ?? Trim?.Apply(context.Index, context.Revision);
        context.HasChanged = outcome?.HasChanged == true;
        if (copies is not null) ProjectionRetention.Store(context, copies);

        // A step without a Batch or a Trim writes the record even if it is unchanged. That creates a revision, so the replay of stored logs
        // depends on it.
        if (changed != record || outcome is null) context.Put(Id, changed);
        return ChangeResult.Done;
    }
}
