using ActorQuorum.Etcd;

namespace ActorQuorum.StateMachine.Appends;

/// <summary>The events that an id has in an earlier cluster, and that cluster's record when it sealed the slice.</summary>
/// <param name="Cluster">The cluster's number, or one of the constants.</param>
/// <param name="Head">The last event there.</param>
/// <param name="Writer">The <see cref="IdRecord.Writer"/> there, or zero.</param>
/// <param name="CreatedAt">The <see cref="IdRecord.CreatedAt"/> there, or zero.</param>
internal sealed record EarlierEvents(int Cluster, long Head, int Writer = 0, long CreatedAt = 0)
{
    /// <summary>The events are deleted, so no cluster needs to be asked.</summary>
    public const int Nowhere = -1;

    /// <summary>The id was continued without a record. The next cluster of the chain that has a head is meant.</summary>
    public const int Anywhere = -2;

    /// <summary>Whether the earlier cluster still has the same events. A restore can bring back others.</summary>
    public bool AreIn(IdRecord record) => !record.IsErasing && record.Head == Head
        && (CreatedAt == 0 || CreatedAt == record.CreatedAt) && (Writer == 0 || record.Writer == 0 || Writer == record.Writer);
}

/// <summary>
/// A cluster's record of a persistence id (docs/internals/journal-clusters.md, "The record of an id"). It is the value of the id's
/// head. Earlier releases write only the first field, and read no further.
/// </summary>
/// <param name="Head">The highest sequence number, or zero.</param>
/// <param name="Writer">The mark of that event's writer, or zero if that is not known.</param>
internal sealed record IdRecord(long Head, int Writer)
{
    public const int HeadEnd = 1 + sizeof(long);
    public const int WriterEnd = HeadEnd + sizeof(int);
    public const int MaxBytes = 128;

    /// <summary>Earlier releases refuse a head of this format. So they fail too, and recover no part of the events.</summary>
    public const byte ErasingFormat = 2;

    private const int SnapshotBeside = 2;

    public static IdRecord None { get; } = new(Head: 0, Writer: 0);

    /// <summary>The revision that has created the key, or zero if there is none. It is not part of the value.</summary>
    public long CreatedAt { get; init; }

    public bool IsErasing { get; init; }

    /// <summary>The events up to this number count as deleted, even while their keys exist.</summary>
    public long DeletedTo { get; init; }

    /// <summary>The mark of the last deleted event, or zero.</summary>
    public int DeletedWriter { get; init; }

    /// <summary>Whether a snapshot has replaced the deleted events. Without it, the other events give a wrong state.</summary>
    public bool NeedsSnapshot { get; init; }

    /// <summary>Whether that snapshot is in the same cluster and journal. Then only a delete removes it, and no restore.</summary>
    public bool IsSnapshotBeside { get; init; }

    /// <summary>An import is unfinished while the head is below this number.</summary>
    public long ImportedTo { get; init; }

    /// <summary>A bit for each earlier cluster that has snapshots of the id.</summary>
    public long SnapshotClusters { get; init; }

    public EarlierEvents? Earlier { get; init; }

    private bool HasOnlyHead => DeletedTo == 0 && ImportedTo == 0 && SnapshotClusters == 0 && Earlier is null;

    /// <exception cref="InvalidDataException">The value is damaged.</exception>
    public static IdRecord Decode(KeyValue? entry) => entry is null ? None : Decode(entry.Key.Span, entry.Value.Span, entry.CreateRevision);

    /// <exception cref="InvalidDataException">The value is damaged.</exception>
    public static IdRecord Decode(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long createdAt)
    {
        var isErasing = value is [ErasingFormat, ..] && value.Length == HeadEnd;
        var reader = new PackedReader(key, value, isErasing ? ErasingFormat : PackedWriter.Format);
        var head = reader.FixedNumber();
        var record = new IdRecord(head, reader.IsAtEnd ? 0 : reader.Mark()) { CreatedAt = createdAt, IsErasing = isErasing };
        if (reader.IsAtEnd) return record;
        record = record with { DeletedTo = reader.Number(), DeletedWriter = reader.Mark() };
        var need = reader.Number();
        record = record with
        {
            NeedsSnapshot = need != 0, IsSnapshotBeside = need == SnapshotBeside,
            ImportedTo = reader.Number(), SnapshotClusters = reader.Number(),
        };
        if (reader.IsAtEnd) return record;
        var cluster = reader.Number() - 1;
        if (cluster is < EarlierEvents.Nowhere or >= JournalMap.MaxClusters) throw reader.Damaged();
        return record with { Earlier = new((int)cluster, reader.Number(), reader.Mark(), reader.Number()) };
    }

    /// <summary>Returns the record after a delete. A delete of fewer events changes nothing.</summary>
    public IdRecord Delete(long to, int writer, bool needsSnapshot, bool isBeside = false)
    {
        var changed = this with { NeedsSnapshot = needsSnapshot, IsSnapshotBeside = needsSnapshot && isBeside };
        if (to > DeletedTo) return changed with { DeletedTo = to, DeletedWriter = writer };
        return to == DeletedTo && to > 0 && needsSnapshot ? changed : this;
    }

    public byte[] Encode()
    {
        var writer = new PackedWriter().FixedNumber(Head);
        if (IsErasing) return [ErasingFormat, .. writer.Written[1..]];
        if (Writer != 0 || !HasOnlyHead) writer.Mark(Writer);
        if (HasOnlyHead) return writer.Written.ToArray();
        var need = NeedsSnapshot && IsSnapshotBeside ? SnapshotBeside : NeedsSnapshot ? 1 : 0;
        writer.Number(DeletedTo).Mark(DeletedWriter).Number(need).Number(ImportedTo).Number(SnapshotClusters);
        if (Earlier is { } earlier) writer.Number(earlier.Cluster + 1).Number(earlier.Head).Mark(earlier.Writer).Number(earlier.CreatedAt);
        return writer.Written.ToArray();
    }
}
