using ActorQuorum.Etcd;

namespace ActorQuorum.JournalFormats;

/// <summary>
/// In a journal that is sharded over several clusters, a persistence ID can move to a new cluster while its events stay behind. This record
/// says which earlier cluster has those events, and what that cluster's <see cref="IdRecord"/> was at the time of the move.
/// </summary>
/// <param name="Cluster">The cluster's number, <see cref="Nowhere"/> or <see cref="Anywhere"/>.</param>
/// <param name="Head">The highest sequence number in that cluster.</param>
/// <param name="Writer">The <see cref="IdRecord.Writer"/> there, or zero.</param>
/// <param name="CreatedAt">The <see cref="IdRecord.CreatedAt"/> there, or zero.</param>
internal sealed record EarlierEvents(int Cluster, long Head, int Writer = 0, long CreatedAt = 0)
{
    /// <summary>The earlier events are deleted, so no other cluster needs to be queried.</summary>
    public const int Nowhere = -1;

    /// <summary>
    /// The cluster is not recorded, because the actor wrote to the new cluster before its record was copied there. The events are in the
    /// most recent former owner that knows the persistence ID.
    /// </summary>
    public const int Anywhere = -2;

    /// <summary>
    /// Whether the earlier cluster's current record still describes these events, which a restore can replace with others. The heads must
    /// be equal, and so must the create revisions and the writers unless they are unknown (zero).
    /// </summary>
    public bool Matches(IdRecord record) => !record.IsErasing && record.Head == Head
        && (CreatedAt == 0 || CreatedAt == record.CreatedAt) && (Writer == 0 || record.Writer == 0 || Writer == record.Writer);
}

/// <summary>
/// The metadata that the Akka.Persistence journal stores for each persistence ID: its highest sequence number, how far it is deleted, and
/// which other clusters hold its data. A recovery uses it to detect missing or replaced events.
/// </summary>
/// <remarks>It is the value of the ID's head key. A value from below feature level 10 has only the first field.</remarks>
/// <param name="Head">The highest sequence number, or zero.</param>
/// <param name="Writer">
/// The fingerprint (a short hash) of the actor incarnation that wrote the last event, or zero if it is unknown.
/// </param>
internal sealed record IdRecord(long Head, int Writer)
{
    /// <summary>The position in the encoded value at which <see cref="Head"/> ends, after the format byte.</summary>
    public const int HeadEnd = 1 + sizeof(long);

    /// <summary>The position in the encoded value at which <see cref="Writer"/> ends.</summary>
    public const int WriterEnd = HeadEnd + sizeof(int);
    public const int MaxBytes = 128;

    /// <summary>The format byte while the ID is being erased. A reader then fails instead of recovering only some of the events.</summary>
    public const byte ErasingFormat = 2;

    /// <summary>
    /// The two snapshot flags are stored as one number: 0 if no snapshot is needed, 1 if one is, and 2 if it is also colocated.
    /// </summary>
    private const int SnapshotColocated = 2;

    public static IdRecord None { get; } = new(Head: 0, Writer: 0);

    /// <summary>The record that an erasure for a repair leaves: an import of unknown length that has not begun.</summary>
    public static IdRecord AwaitingRepair { get; } = None with { ImportedTo = long.MaxValue };

    /// <summary>The revision that created the key, or zero if the key does not exist. It is not part of the encoded value.</summary>
    public long CreatedAt { get; init; }

    /// <summary>Whether the persistence ID is being erased, which removes all its data including this record.</summary>
    public bool IsErasing { get; init; }

    /// <summary>The events up to this number count as deleted, even while their keys exist.</summary>
    public long DeletedTo { get; init; }

    /// <summary>The writer fingerprint of the last deleted event, or zero.</summary>
    public int DeletedWriter { get; init; }

    /// <summary>
    /// Whether a snapshot has replaced the deleted events, so that a recovery without that snapshot would produce a wrong state.
    /// </summary>
    public bool NeedsSnapshot { get; init; }

    /// <summary>
    /// Whether that snapshot is in the same cluster and journal as this record, in which case a restore cannot lose the snapshot alone.
    /// </summary>
    public bool IsSnapshotColocated { get; init; }

    /// <summary>
    /// The highest sequence number that an import of this ID's events will store. The import is unfinished while <see cref="Head"/> is
    /// lower.
    /// </summary>
    public long ImportedTo { get; init; }

    /// <summary>Whether the ID was erased for a repair, and cannot recover until it is imported or erased for good.</summary>
    public bool AwaitsRepair => ImportedTo == AwaitingRepair.ImportedTo;

    /// <summary>A bit mask of the earlier clusters that have snapshots of the persistence ID.</summary>
    public long SnapshotClusters { get; init; }

    public EarlierEvents? Earlier { get; init; }

    private bool HasOnlyHead => DeletedTo == 0 && ImportedTo == 0 && SnapshotClusters == 0 && Earlier is null;

    /// <exception cref="InvalidDataException">The value is corrupt.</exception>
    public static IdRecord Decode(KeyValue? entry) => entry is null ? None : Decode(entry.Key.Span, entry.Value.Span, entry.CreateRevision);

    /// <exception cref="InvalidDataException">The value is corrupt.</exception>
    public static IdRecord Decode(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long createdAt)
    {
        var isErasing = value is [ErasingFormat, ..] && value.Length == HeadEnd;
        var reader = new PackedReader(key, value, isErasing ? ErasingFormat : PackedWriter.Format);
        var head = reader.FixedNumber();
        var record = new IdRecord(head, reader.IsAtEnd ? 0 : reader.Fingerprint()) { CreatedAt = createdAt, IsErasing = isErasing };
        if (reader.IsAtEnd) return record;
        record = record with { DeletedTo = reader.Number(), DeletedWriter = reader.Fingerprint() };
        var snapshotRequirement = reader.Number();
        record = record with
        {
            NeedsSnapshot = snapshotRequirement != 0, IsSnapshotColocated = snapshotRequirement == SnapshotColocated,
            ImportedTo = reader.Number(), SnapshotClusters = reader.Number(),
        };
        if (reader.IsAtEnd) return record;

        // The cluster is stored plus one, so that Nowhere becomes zero.
        var cluster = reader.Number() - 1;
        if (cluster is < EarlierEvents.Nowhere or >= JournalMap.MaxClusters) throw reader.Corrupt();
        return record with { Earlier = new((int)cluster, reader.Number(), reader.Fingerprint(), reader.Number()) };
    }

    /// <summary>
    /// Returns the record after deleting the events up to sequence number <paramref name="to"/>. A number below <see cref="DeletedTo"/>
    /// changes nothing. Repeating the last delete can add a snapshot requirement, but never removes one.
    /// </summary>
    public IdRecord Delete(long to, int writer, bool needsSnapshot, bool isColocated = false)
    {
        var changed = this with { NeedsSnapshot = needsSnapshot, IsSnapshotColocated = needsSnapshot && isColocated };
        if (to > DeletedTo) return changed with { DeletedTo = to, DeletedWriter = writer };
        return to == DeletedTo && to > 0 && needsSnapshot ? changed : this;
    }

    public byte[] Encode()
    {
        var writer = new PackedWriter().FixedNumber(Head);
        if (IsErasing) return [ErasingFormat, .. writer.Written[1..]];
        if (Writer != 0 || !HasOnlyHead) writer.Fingerprint(Writer);
        if (HasOnlyHead) return writer.Written.ToArray();
        var snapshotRequirement = NeedsSnapshot && IsSnapshotColocated ? SnapshotColocated : NeedsSnapshot ? 1 : 0;
        writer.Number(DeletedTo).Fingerprint(DeletedWriter).Number(snapshotRequirement).Number(ImportedTo).Number(SnapshotClusters);
        if (Earlier is { } earlier)
            writer.Number(earlier.Cluster + 1).Number(earlier.Head).Fingerprint(earlier.Writer).Number(earlier.CreatedAt);
        return writer.Written.ToArray();
    }
}
