using System.Collections.Immutable;
using ActorQuorum.Core;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Lsm.SortedRuns;

/// <summary>
/// One key range of a <see cref="RangeTombstone"/>, with precomputed totals. Spans are short, so that splitting one or counting within one
/// reads few keys.
/// </summary>
/// <param name="Keys">The range.</param>
/// <param name="Count">The number of deleted keys in it.</param>
/// <param name="TombstoneBytes">The size of their tombstones, as <see cref="StoredBytes.Keys"/> counts it.</param>
/// <param name="History">The size that compacting the deletes frees.</param>
internal readonly record struct DeletedSpan(KeyRange Keys, int Count = 0, long TombstoneBytes = 0, StoredBytes History = default)
{
    public DeletedSpan With(KeyVersion tombstone, KeySizes sizes) => new(
        Keys, Count + 1, TombstoneBytes + sizes.Measure(tombstone, withKey: true).Keys,
        History + sizes.MeasureHistory(tombstone, tombstone.Replaced));
}

/// <summary>
/// A range tombstone: an LSM layer that records a large delete without storing a tombstone for each key. It deletes the keys in its ranges
/// that are live in the layers below it, either all of them or only those of one lease.
/// </summary>
/// <remarks>
/// Individual tombstones are derived from the layers below on demand, so watches still get every event. The merge (LSM compaction) that
/// includes this layer writes them out, or drops them together with their keys if the delete is already compacted.
/// </remarks>
internal sealed class RangeTombstone : ILayer
{
    // Tombstones are listed in batches, and the scan is closed between batches. Each range tombstone scans all layers below it, so open
    // scans for several range tombstones would use too much memory.
    private const int MinBatchKeys = 16;
    private const int MaxBatchKeys = 1024;
    private const int MaxBatchBytes = 256 << 10;

    /// <summary>Prefix sums of the spans' key counts. The last element is the total.</summary>
    private readonly int[] _countsBefore;

    private readonly StoredBytes _history;

    /// <param name="revision">The revision of the deletes.</param>
    /// <param name="lease">The lease whose keys are deleted, or zero for all keys.</param>
    /// <param name="spans">The ranges, in order and without overlap.</param>
    public RangeTombstone(long revision, long lease, ImmutableArray<DeletedSpan> spans)
    {
        LastRevision = revision;
        Lease = lease;
        Spans = spans;
        Invariant.Check(AreOrdered(spans), $"the ranges that revision {revision} deletes overlap");
        _countsBefore = new int[spans.Length + 1];
        for (var i = 0; i < spans.Length; i++)
        {
            _countsBefore[i + 1] = _countsBefore[i] + spans[i].Count;
            _history += spans[i].History;
            if (lease != 0) MaxCountedKeys = Math.Max(MaxCountedKeys, spans[i].Count);
            Bytes += new StoredBytes(spans[i].TombstoneBytes, 0);
        }
    }

    public long LastRevision { get; }

    public long Lease { get; }

    public ImmutableArray<DeletedSpan> Spans { get; }

    /// <summary>The change in the number of live keys that this layer causes, which is minus the number of deleted keys.</summary>
    public int NetKeys => -_countsBefore[^1];

    /// <summary>
    /// The maximum number of keys that must be looked up to count the deleted keys in part of a span. It is nonzero only for a lease, whose
    /// spans also contain keys that are not deleted.
    /// </summary>
    public int MaxCountedKeys { get; }

    /// <summary>The size that the tombstones would have.</summary>
    public StoredBytes Bytes { get; }

    /// <summary>An upper bound for the size of the individual tombstones in SSTables, which store each key twice.</summary>
    public long WrittenBytes => 2 * KeySizes.ToWrittenBytes(Bytes.Keys, -NetKeys);

    /// <summary>Reads what <see cref="WriteTo"/> has written.</summary>
    public static RangeTombstone Read(ISnapshotSource source)
    {
        var revision = source.ReadNumber();
        var lease = source.ReadId();
        var spans = ImmutableArray.CreateBuilder<DeletedSpan>();
        for (var left = source.ReadCount(); left > 0; left--)
            spans.Add(new(source.ReadRange(), source.ReadCount(), source.ReadNumber(), source.ReadSizes()));
        var all = spans.ToImmutable();
        return AreOrdered(all) ? new(revision, lease, all) : throw source.CorruptionError("the ranges of a delete overlap");
    }

    public static KeyVersion ToTombstone(KeyVersion deleted, long revision)
    {
        var tombstone = KeyVersion.Restored(deleted.Key, revision, 0, 0, ReadOnlyMemory<byte>.Empty, 0);
        tombstone.Shadow(deleted);
        return tombstone;
    }

    public void WriteTo(ISnapshotSink sink)
    {
        sink.WriteNumber(LastRevision);
        sink.WriteId(Lease);
        sink.WriteNumber(Spans.Length);
        foreach (var span in Spans)
        {
            sink.WriteRange(span.Keys);
            sink.WriteNumbers(span.Count, span.TombstoneBytes);
            sink.WriteSizes(span.History);
        }
    }

    public StoredBytes MeasureHistory(long afterRevision) => afterRevision < LastRevision ? _history : default;

    /// <summary>Whether this layer deletes the given live version from a layer below it.</summary>
    public bool Deletes(KeyVersion version)
    {
        if (Lease != 0 && version.Lease != Lease) return false;
        var at = FindSpan(version.Key);
        return at < Spans.Length && !Spans[at].Keys.StartsAfter(version.Key);
    }

    /// <summary>Returns the number of deleted keys in the spans that end before a key.</summary>
    /// <param name="key">The key.</param>
    /// <param name="spanStart">The start of the span that contains the key, or null.</param>
    public int CountSpansBelow(ReadOnlySpan<byte> key, out byte[]? spanStart)
    {
        var at = FindSpan(key);
        spanStart = at < Spans.Length && !Spans[at].Keys.StartsAfter(key) ? Spans[at].Keys.From : null;
        return _countsBefore[at];
    }

    /// <summary>Lists the tombstones within a range, in key order.</summary>
    public IEnumerable<KeyVersion> Tombstones(LayerStack below, KeyRange keys)
    {
        List<KeyVersion> batch = [];
        var batchKeys = MinBatchKeys;
        for (var at = FindSpan(keys.From); at < Spans.Length && !keys.EndsBefore(Spans[at].Keys.From); at++)
        {
            var rest = Spans[at].Keys.Intersect(keys);
            for (var hasMore = true; hasMore; batchKeys = Math.Min(2 * batchKeys, MaxBatchKeys))
            {
                hasMore = ReadBatch(below.ListLive(rest, Lease), batchKeys, batch);
                foreach (var deleted in batch) yield return ToTombstone(deleted, LastRevision);
                if (hasMore) rest = rest with { From = KeyRange.After(batch[^1].Key) };
            }
        }
    }

    /// <summary>Returns a copy that excludes a range of keys. The spans that the range splits are recounted.</summary>
    public RangeTombstone Without(KeyRange keys, LayerStack below, KeySizes sizes)
    {
        var spans = Spans.SelectMany(
            span => span.Keys.Overlaps(keys) ? span.Keys.Except(keys).Select(part => Measure(part, below, sizes)) : [span]);
        return new(LastRevision, Lease, [.. spans.Where(span => span.Count > 0)]);
    }

    /// <summary>
    /// Returns the part of this range tombstone from a key on. If that splits a span, the remainder's totals are computed by subtracting
    /// the part before the key, because the remainder can be too large to read.
    /// </summary>
    public RangeTombstone From(byte[] key, LayerStack below, KeySizes sizes)
    {
        var rest = Spans[FindSpan(key)..];
        if (rest.IsEmpty || rest[0].Keys.StartsAfter(key)) return new(LastRevision, Lease, rest);
        var span = rest[0];
        var cut = Measure(span.Keys with { To = key }, below, sizes);
        var kept = new DeletedSpan(
            span.Keys with { From = key }, span.Count - cut.Count, span.TombstoneBytes - cut.TombstoneBytes, span.History - cut.History);
        Invariant.Check(kept.Count >= 0, $"revision {LastRevision} deletes more keys than it has counted");
        return new(LastRevision, Lease, kept.Count == 0 ? rest[1..] : rest.SetItem(0, kept));
    }

    /// <summary>Returns a copy with additional spans, which must not overlap the existing ones.</summary>
    public RangeTombstone With(IEnumerable<DeletedSpan> added)
    {
        var spans = SortedMerge.Read([Spans, added], static (left, right) => left.Keys.From.AsSpan().SequenceCompareTo(right.Keys.From));
        return new(LastRevision, Lease, [.. spans]);
    }

    /// <summary>Returns the parts of a range that no span covers.</summary>
    public IEnumerable<KeyRange> FindGaps(KeyRange keys)
    {
        for (var at = FindSpan(keys.From); at < Spans.Length && Spans[at].Keys.Overlaps(keys); at++)
        {
            var span = Spans[at].Keys;
            if (span.StartsAfter(keys.From)) yield return keys with { To = span.From };
            if (span.To is null) yield break;
            keys = keys with { From = span.To };
        }

        if (!keys.IsEmpty) yield return keys;
    }

    private static bool AreOrdered(ImmutableArray<DeletedSpan> spans) =>
        Enumerable.Range(0, spans.Length).All(i => !spans[i].Keys.IsEmpty && (i == 0 || spans[i - 1].Keys.EndsBefore(spans[i].Keys.From)));

    /// <summary>Returns true if more keys may follow.</summary>
    private static bool ReadBatch(IEnumerable<KeyVersion> keys, int maxKeys, List<KeyVersion> batch)
    {
        batch.Clear();
        var sizeBytes = 0;
        foreach (var version in keys)
        {
            batch.Add(version);
            sizeBytes += version.Key.Length;
            if (batch.Count == maxKeys || sizeBytes >= MaxBatchBytes) return true;
        }

        return false;
    }

    private DeletedSpan Measure(KeyRange keys, LayerStack below, KeySizes sizes) =>
        Tombstones(below, keys).Aggregate(new DeletedSpan(keys), (span, tombstone) => span.With(tombstone, sizes));

    /// <summary>Returns the first span that does not end before a key.</summary>
    private int FindSpan(ReadOnlySpan<byte> key)
    {
        var low = 0;
        var high = Spans.Length;
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            if (Spans[middle].Keys.EndsBefore(key)) low = middle + 1;
            else high = middle;
        }

        return low;
    }
}
