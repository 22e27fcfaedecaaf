using System.Buffers.Binary;
using ActorQuorum.Commands;
using ActorQuorum.Core;
using ActorQuorum.JournalFormats;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Transactions;

namespace ActorQuorum.StateMachine.Journal;

/// <summary>
/// Applies an <see cref="AppendBatch"/> of Akka.Persistence events to the key index, in one revision. A record holds the events of one
/// atomic write, and the response has one <see cref="AppendResult"/> for each record.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>Compare each record with the head (the highest stored sequence number) of its persistence ID. A conflict rejects only that ID's
/// records.</item>
/// <item>Assign offsets, which order the events for queries (see <see cref="OffsetIssuer"/>).</item>
/// <item>Write the all-events index, the events, the heads, the new persistence IDs and the tag indexes.</item>
/// </list>
/// <para>Unless index entries are packed into a <see cref="SharedIndexEntry"/>, the keys equal those that such a transaction writes, so all
/// releases can use one journal.</para>
/// </remarks>
/// <param name="index">The index.</param>
/// <param name="batch">The records.</param>
/// <param name="revision">The new revision.</param>
/// <param name="assignment">
/// If the journal is sharded over several clusters, the slices (groups of persistence IDs) that this cluster owns. Otherwise null.
/// </param>
/// <param name="hasIdRecords">Whether the feature level allows a head key to hold a whole <see cref="IdRecord"/>.</param>
/// <param name="skippedTo">See <see cref="IssueContext.SkippedTo"/>.</param>
internal sealed class AppendApplier(
    IKeyIndex index, AppendBatch batch, long revision, SliceAssignment? assignment, bool hasIdRecords, long? skippedTo)
{
    // The letters that name the kinds of journal keys appear below as 'e' (event record), 'h' (head) and 'n' (list of persistence IDs).
    private readonly PersistenceKeys _keys = batch.Keys;
    private readonly PackedWriter _valueWriter = new();
    private readonly byte[] _keyBuffer = new byte[PersistenceKeys.MaxKeyBytes];
    private readonly byte[] _results = new byte[batch.Records.Length];

    /// <summary>The accepted records, in key order.</summary>
    private readonly List<AppendRecord> _accepted = new(batch.Records.Length);

    private readonly List<AppendRecord> _lastOfEachId = new(batch.Records.Length);
    private readonly List<AppendRecord> _withNewIds = [];

    /// <summary>
    /// The encoded <see cref="IdRecord"/> fields that an append must preserve, by position in <see cref="_lastOfEachId"/>.
    /// </summary>
    private Dictionary<int, ReadOnlyMemory<byte>>? _preservedFields;

    /// <summary>For each record, the distance of its last event from the first offset.</summary>
    private readonly int[] _positions = new int[batch.Records.Length];

    /// <summary>Returns the feature level that an append needs.</summary>
    public static int GetLevel(ReadOnlySpan<byte> request)
    {
        var flags = AppendBatch.ReadFlags(request);
        if ((flags & AppendBatch.StrictFlag) == 0) return FeatureLevel.Appends;
        return (flags & AppendBatch.WritersFlag) == 0 ? FeatureLevel.StrictAppends : FeatureLevel.IdRecords;
    }

    /// <summary>Applies the batch and returns its results, or a rejection if it was sent to the wrong cluster.</summary>
    /// <exception cref="InvalidDataException">A stored value is corrupt. The index is then unchanged.</exception>
    public WriteOutcome Apply()
    {
        // A restore gives the cluster a new Raft cluster ID. A restored cluster may have lost events, so it rejects appends until
        // MapStep.Accept records the new ID in its assignment.
        var isRestored = assignment is not null && assignment.RaftId != batch.ClusterId;
        if (batch.ShareId != assignment?.Id || isRestored) return new(JournalRoutingGuard.Misrouted);
        CompareHeads();
        if (_accepted.Count > 0) Store();
        return new(null, new(_results.Length, _results), HasChanged: _accepted.Count > 0);
    }

    private static int CompareIds(AppendRecord left, AppendRecord right) => left.Id.Span.SequenceCompareTo(right.Id.Span);

    private static int CompareIdsThenBatchOrder(AppendRecord left, AppendRecord right)
    {
        var order = CompareIds(left, right);
        return order != 0 ? order : left.Number - right.Number;
    }

    private void CompareHeads()
    {
        AppendRecord[] sorted = [.. batch.Records];
        Array.Sort(sorted, CompareIdsThenBatchOrder);
        StoredHead? head = null;
        var result = AppendResult.Stored;
        for (var i = 0; i < sorted.Length; i++)
        {
            var record = sorted[i];
            var isFirst = i == 0 || CompareIds(sorted[i - 1], record) != 0;
            if (isFirst) head = ReadHead(record.Id);

            // Once a record is rejected, so are the later records of the same persistence ID, because they build on it.
            if (isFirst || result == AppendResult.Stored) result = CheckRecord(record, head);
            _results[record.Number] = (byte)result;
            if (result != AppendResult.Stored) continue;
            Invariant.Check(record.LastSequenceNr > record.KnownHighest, "a record that was read must advance its head");
            if (head is null || (hasIdRecords && head.Value.SequenceNr == 0)) _withNewIds.Add(record);
            if (head is { Rest.IsEmpty: false } stored) (_preservedFields ??= [])[_lastOfEachId.Count] = stored.Rest;
            head = new(record.LastSequenceNr, record.Writer, Rest: default);
            _accepted.Add(record);
            if (isFirst) _lastOfEachId.Add(record);
            else _lastOfEachId[^1] = record;
        }
    }

    private AppendResult CheckRecord(AppendRecord record, StoredHead? stored)
    {
        if (assignment is not null)
        {
            var slice = Slices.Of(record.Id);
            if (!assignment.Owns(slice)) return AppendResult.OtherCluster;

            // An inherited slice has moved here from another cluster, which may hold earlier events of an ID that has no head here. The
            // writer must check that cluster first (IsContinuation). No check is needed once the slice is settled, which means that all its
            // heads have been copied here.
            var isKnownToBeNew = batch.HasWriterFingerprints && assignment.IsSettled(slice);
            if (stored is null && assignment.Inherits(slice) && !isKnownToBeNew)
                return record.IsContinuation ? AppendResult.Stored : AppendResult.EarlierHead;
        }

        var (head, writer, _) = stored ?? default;

        // The writer conflicts if it is ahead of the stored head, if it is behind it, or if another actor incarnation wrote the last event.
        var leavesHole = batch.IsStrict && head < record.KnownHighest;
        var hasOtherWriter = writer != 0 && record.KnownWriter is { } known && known != writer;
        var isBehind = stored is not null && head > record.KnownHighest;
        return isBehind || leavesHole || hasOtherWriter ? AppendResult.Conflict : AppendResult.Stored;
    }

    /// <summary>
    /// Returns null for a new persistence ID. A head that is corrupt or being erased is returned as <see cref="StoredHead.Unwritable"/>,
    /// which rejects only that ID.
    /// </summary>
    private StoredHead? ReadHead(KeyName id)
    {
        if (index.FindLive(_keys.Write(_keyBuffer, 'h', id.Span)) is not { } head) return null;
        var isRecord = hasIdRecords && head.ValueLength is >= IdRecord.WriterEnd and <= IdRecord.MaxBytes;
        if (!isRecord && head.ValueLength != IdRecord.HeadEnd) return StoredHead.Unwritable;
        var value = head.Value;
        if (value.Span[0] != PackedWriter.Format) return StoredHead.Unwritable;
        var sequenceNr = BinaryPrimitives.ReadInt64BigEndian(value.Span[1..]);
        return isRecord
            ? new(sequenceNr, BinaryPrimitives.ReadInt32BigEndian(value.Span[IdRecord.HeadEnd..]), value[IdRecord.WriterEnd..].ToArray())
            : new(sequenceNr, Writer: 0, Rest: default);
    }

    /// <summary>
    /// Writes the accepted records. All reads that can encounter corruption precede the first put, because a rejected command must change
    /// nothing.
    /// </summary>
    private void Store()
    {
        var lastPosition = AssignPositions(out var count);
        var offsets = new OffsetIssuer(index, _keys, new(revision, batch.ClusterId, batch.Time, skippedTo), count);
        var packsEntries = batch.IndexPacking == IndexPacking.On || (batch.IndexPacking == IndexPacking.Auto && !offsets.HasUnmarked);
        PutEntries(tag: default, _accepted, offsets.First, packsEntries);
        PutRecords(Epoch.GetNumber(offsets.First));
        offsets.PutEpoch();
        PutTagEntries(offsets.First, packsEntries);
        offsets.PutLast(offsets.First + lastPosition, _valueWriter);
    }

    /// <summary>Returns the position of the last event. <paramref name="count"/> is the number of offsets that the batch takes.</summary>
    private int AssignPositions(out int count)
    {
        count = 0;
        var lastPosition = 0;
        foreach (var record in batch.Records)
        {
            if (_results[record.Number] != (byte)AppendResult.Stored) continue;
            lastPosition = count + record.EventCount - 1;
            _positions[record.Number] = lastPosition;
            count += Math.Max(record.EventCount, OffsetIssuer.MinOffsetsPerRecord);
        }

        Invariant.Check(count > 0 && count <= Epoch.PositionMask, $"the {count} offsets of a batch must fit into one epoch");
        return lastPosition;
    }

    private void PutTagEntries(long firstOffset, bool packsEntries)
    {
        var tagged = _accepted.Where(record => record.Tags.Length > 0).SelectMany(record => record.Tags, (record, tag) => (record, tag));
        foreach (var group in tagged.GroupBy(pair => new Bytes(pair.tag.Memory), pair => pair.record))
            PutEntries(new(group.Key.Memory), [.. group], firstOffset, packsEntries);
    }

    /// <summary>
    /// Adds the records to a tag's index, or to the all-events index if <paramref name="tag"/> is the default value.
    /// <paramref name="firstOffset"/> is the batch's first offset.
    /// </summary>
    private void PutEntries(KeyName tag, List<AppendRecord> records, long firstOffset, bool packsEntries)
    {
        var prefix = _keys.Index(tag);
        var epoch = Epoch.GetNumber(firstOffset);
        var entries = new IndexEntry[records.Count];
        foreach (var (i, record) in records.Index())
            entries[i] = new(record.Id, record.LastSequenceNr, firstOffset + _positions[record.Number], revision);

        var size = packsEntries ? SharedIndexEntry.MaxEntries : 1;
        List<(byte[] Key, byte[] Value)> groups = new((entries.Length + size - 1) / size);
        for (var at = 0; at < entries.Length; at += size) groups.Add(Encode(entries.AsSpan(at, Math.Min(size, entries.Length - at))));
        foreach (var (key, value) in groups) index.PutInSeries(key, prefix.Length, value, revision);

        (byte[] Key, byte[] Value) Encode(Span<IndexEntry> group)
        {
            var last = group[^1];
            if (packsEntries && records.Count > 1)
                return (SharedIndexEntry.GetKey(prefix, epoch, revision, last.Id, last.LastSequenceNr),
                    SharedIndexEntry.Encode(group, _valueWriter));

            // An unshared entry stores an epoch start and a position. A reader computes the offset from the epoch, the entry's revision
            // minus that start, and the position (see Epoch.GetLastOffset). With this revision as the start, the difference is zero, so the
            // position alone supplies the lower 32 bits of the offset.
            Invariant.Check(group.Length == 1, "a key that is not shared has one entry");
            var key = _keys.WriteIndexKey(_keyBuffer, tag, epoch, last.Id, last.LastSequenceNr);
            var value = _valueWriter.Reset().Number(revision).Number((uint)last.LastOffset).Written;
            return (key.ToArray(), value.ToArray());
        }
    }

    /// <summary>
    /// Writes the event records, the heads and the new persistence IDs. The puts are in key order, so the history need not sort them.
    /// </summary>
    private void PutRecords(int epoch)
    {
        // Allocate the arrays consecutively, so that the garbage collector moves them as one block.
        var keys = _accepted.ConvertAll(record => _keys.Write(_keyBuffer, 'e', record.Id.Span, record.LastSequenceNr).ToArray());
        var start = _valueWriter.Reset().Number(epoch).Written;
        var startBytes = start.Length;
        var values = index.AllocateValues(_accepted.ConvertAll(record => startBytes + record.AfterEpoch.Length));
        for (var i = 0; i < keys.Count; i++)
        {
            start.CopyTo(values[i].Span);
            _accepted[i].AfterEpoch.CopyTo(values[i][startBytes..]);
            index.PutInSeries(keys[i], keys[i].Length - sizeof(long), values[i], revision);
        }

        PutHeads();
        PutNewIds();
    }

    private void PutHeads()
    {
        List<int> lengths = new(_lastOfEachId.Count);
        for (var i = 0; i < _lastOfEachId.Count; i++)
            lengths.Add(_lastOfEachId[i].Writer == 0 && GetPreservedFields(i).IsEmpty
                ? IdRecord.HeadEnd
                : IdRecord.WriterEnd + GetPreservedFields(i).Length);
        var heads = index.AllocateValues(lengths);
        for (var i = 0; i < heads.Length; i++)
        {
            var record = _lastOfEachId[i];
            var start = _valueWriter.Reset().FixedNumber(record.LastSequenceNr).Fingerprint(record.Writer).Written;
            start[..Math.Min(start.Length, lengths[i])].CopyTo(heads[i].Span);
            GetPreservedFields(i).CopyTo(heads[i][^GetPreservedFields(i).Length..]);
            index.PutAllocated(_keys.Write(_keyBuffer, 'h', record.Id.Span), heads[i], revision);
        }

        ReadOnlyMemory<byte> GetPreservedFields(int position) => _preservedFields?.GetValueOrDefault(position) ?? default;
    }

    private void PutNewIds()
    {
        foreach (var record in _withNewIds)
        {
            Invariant.Check(_results[record.Number] == (byte)AppendResult.Stored, "the first record of a new id cannot be refused");

            // A record begins with its epoch, which is skipped, followed by the full persistence ID if the key holds only a hash of it.
            var reader = new PackedReader(default, record.Value.Span);
            reader.Number();
            var text = record.Id.IsHashed ? reader.Bytes() : record.Id.Span[1..];
            _valueWriter.Reset().Bytes(text);
            if (record.IsContinuation && record.KnownHighest > 0) _valueWriter.Number(record.KnownHighest);
            Put(_keys.Write(_keyBuffer, 'n', record.Id.Span), _valueWriter);
        }
    }

    private void Put(ReadOnlySpan<byte> key, PackedWriter value) => index.Put(key, value.Written.ToArray(), revision);

    /// <summary>The two fields of an <see cref="IdRecord"/> that an append replaces, and the bytes of the others.</summary>
    private readonly record struct StoredHead(long SequenceNr, int Writer, ReadOnlyMemory<byte> Rest)
    {
        public static StoredHead Unwritable => new(long.MaxValue, Writer: 0, Rest: default);
    }
}
