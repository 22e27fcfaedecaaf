using ActorQuorum.Commands;

namespace ActorQuorum.JournalFormats;

/// <summary>
/// A journal step that records up to which sequence number a persistence ID is deleted, and deletes some of those events in the same
/// revision. Doing both atomically ensures that the <see cref="IdRecord"/> explains every missing event, even if the cluster is restored in
/// the middle of a delete. Events that projections still need are copied first; see <c>ProjectionRetention</c>.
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

    public static DeleteEventsStep Read(ref PackedReader reader, string prefix)
    {
        var delete = new DeleteEventsStep(reader.Name(), reader.Number(), reader.Number()) { Writer = reader.Fingerprint() };
        var flags = reader.Number();
        var batch = reader.Memory();
        var trim = reader.Memory();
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
}
