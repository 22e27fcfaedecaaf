using System.Collections.Immutable;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Lsm.SortedRuns;

/// <summary>
/// A sorted run: one on-disk layer of the LSM tree. It is a sequence of SSTables, or parts of them (<see cref="SSTableSlice"/>), in key
/// order. The versions of one key can continue in the next file. Instances are immutable.
/// </summary>
internal sealed class SortedRun : IVersionLayer
{
    /// <summary>
    /// The memory limit for the file cursors that <see cref="Changes"/> keeps open. Beyond it, a cursor is closed and later reopened with a
    /// seek.
    /// </summary>
    private const long MaxCursorBytes = 4 << 20;

    /// <summary>
    /// Prefix sums of the slices' <see cref="ILayer.NetKeys"/> (keys created minus keys deleted). The last element is the total.
    /// </summary>
    private readonly int[] _netBefore;

    public SortedRun(IEnumerable<SSTable> files)
        : this([.. files.Select(file => new SSTableSlice(file))], bytes: null)
    {
    }

    /// <param name="slices">The slices.</param>
    /// <param name="bytes">The size of the slices' versions, or null if they are whole files.</param>
    /// <param name="pendingInputs">See <see cref="PendingInputs"/>.</param>
    public SortedRun(ImmutableArray<SSTableSlice> slices, StoredBytes? bytes, int pendingInputs = 0)
    {
        Slices = slices;
        PendingInputs = pendingInputs;
        Files = [.. slices.Select(slice => slice.File).Distinct()];
        _netBefore = new int[slices.Length + 1];
        for (var i = 0; i < slices.Length; i++) _netBefore[i + 1] = _netBefore[i] + slices[i].NetKeys;

        StoredBytes ofFiles = default;
        long changeBytes = 0;
        foreach (var file in Files)
        {
            ofFiles += file.Metadata.Bytes;
            changeBytes += file.Metadata.ChangeBytes;
            FileBytes += file.Metadata.SizeBytes;
            LargestFileBytes = Math.Max(LargestFileBytes, file.Metadata.SizeBytes);
            CursorBytes = Math.Max(CursorBytes, file.CursorBytes);
            FirstChange = Math.Min(FirstChange, file.Metadata.FirstChange);
            LastRevision = Math.Max(LastRevision, file.Metadata.LastRevision);
        }

        Bytes = bytes ?? ofFiles;
        var usedFraction = Bytes.Keys >= ofFiles.Keys ? 1 : (double)Bytes.Keys / ofFiles.Keys;
        UsedBytes = (long)(usedFraction * FileBytes);
        ChangeBytes = (long)(usedFraction * changeBytes);
    }

    public ImmutableArray<SSTableSlice> Slices { get; }

    public ImmutableArray<SSTable> Files { get; }

    /// <summary>
    /// Zero, unless this run is the output of an unfinished merge (LSM compaction). It then holds the lower keys, and this many layers
    /// below it hold the keys that remain to be merged.
    /// </summary>
    public int PendingInputs { get; }

    public long LastRevision { get; }

    /// <summary>The run lists no change before this revision.</summary>
    public long FirstChange { get; } = long.MaxValue;

    public int NetKeys => _netBefore[^1];

    public StoredBytes Bytes { get; }

    public long FileBytes { get; }

    public long LargestFileBytes { get; }

    /// <summary>
    /// An estimate of the part of <see cref="FileBytes"/> that the slices cover. The rest of the files has already been copied by a merge,
    /// or replaced by a repair.
    /// </summary>
    public long UsedBytes { get; }

    /// <summary>The part of <see cref="UsedBytes"/> that the files' by-revision change tables occupy.</summary>
    public long ChangeBytes { get; }

    /// <inheritdoc cref="SSTable.CursorBytes"/>
    public long CursorBytes { get; }

    /// <summary>Returns the part of the run after a position.</summary>
    /// <param name="cut">The position.</param>
    /// <param name="cutBytes">The size of the versions before it.</param>
    public SortedRun After(CutPoint cut, StoredBytes cutBytes)
    {
        var rest = Bytes - cutBytes;
        return new([.. ListAfter(cut)], new StoredBytes(Math.Max(0, rest.Keys), Math.Max(0, rest.Values)));
    }

    /// <summary>Returns the run without a range of keys. It reads only the blocks at both ends of the range.</summary>
    public SortedRun Without(KeyRange keys)
    {
        var before = Slices.Select(slice => slice.Before(keys.From)).OfType<SSTableSlice>();
        var after = keys.To is null ? [] : ListAfter(new(keys.To));
        return With([.. before, .. after]);
    }

    /// <summary>Returns a copy with other slices, which must not contain more versions than the current ones.</summary>
    public SortedRun With(ImmutableArray<SSTableSlice> slices)
    {
        var ofFiles = new SortedRun(slices, bytes: null).Bytes;
        return new(slices, ofFiles.Keys < Bytes.Keys ? ofFiles : Bytes, PendingInputs);
    }

    public KeyVersion? FindHead(ReadOnlySpan<byte> key)
    {
        for (var at = FindSlice(key); at < Slices.Length && !Slices[at].Range.StartsAfter(key); at++)
            if (Slices[at].FindHead(key) is { } head)
                return head;
        return null;
    }

    public KeyVersion? Find(ReadOnlySpan<byte> key, long revision)
    {
        for (var at = FindSlice(key); at < Slices.Length && !Slices[at].Range.StartsAfter(key); at++)
            if (Slices[at].Find(key, revision) is { } version)
                return version;
        return null;
    }

    public int CountBelow(ReadOnlySpan<byte> key)
    {
        var at = FindSlice(key);
        var count = _netBefore[at];
        for (; at < Slices.Length && !Slices[at].Range.StartsAfter(key); at++) count += Slices[at].CountBelow(key);
        return count;
    }

    public IEnumerable<KeyVersion> Heads(ReadOnlyMemory<byte> from) =>
        Slices.Length == 1 ? Slices[0].Heads(from) : ListFrom(from.Span).SelectMany(slice => slice.Heads(from));

    public IEnumerable<KeyVersion> Versions(ReadOnlyMemory<byte> from, long revision) =>
        Slices.Length == 1 ? Slices[0].Versions(from, revision) : ListFrom(from.Span).SelectMany(slice => slice.Versions(from, revision));

    public IEnumerable<byte[]> LeaseKeys(long lease, byte[] from) => ListFrom(from).SelectMany(slice => slice.LeaseKeys(lease, from));

    public StoredBytes MeasureHistory(long afterRevision) =>
        Slices.Aggregate(default(StoredBytes), (sum, slice) => sum + slice.MeasureHistory(afterRevision));

    /// <summary>
    /// Merges the files' change lists by revision, because any file can have changes of any revision. Within one revision, file order is
    /// key order.
    /// </summary>
    public IEnumerable<KeyChange> Changes(long fromRevision, KeyRange keys)
    {
        var waiting = new PriorityQueue<int, (long Revision, int Slice)>();
        for (var at = 0; at < Slices.Length; at++)
        {
            var file = Slices[at].File;
            if (file.HasChanges && file.Metadata.LastRevision >= fromRevision && Slices[at].Range.Overlaps(keys))
                waiting.Enqueue(at, (Math.Max(fromRevision, file.Metadata.FirstChange), at));
        }

        var cursors = new IEnumerator<KeyChange>?[Slices.Length];
        var openBytes = 0L;
        try
        {
            while (waiting.TryDequeue(out var at, out var next))
            {
                // An open cursor is already positioned at its next change, whereas a new one must first be advanced.
                var hasChange = cursors[at] is not null;
                var cursor = cursors[at] ??= Slices[at].Changes(next.Revision, keys).GetEnumerator();
                if (!hasChange)
                {
                    openBytes += Slices[at].File.CursorBytes;
                    hasChange = cursor.MoveNext();
                }

                for (; hasChange && cursor.Current.Revision == next.Revision; hasChange = cursor.MoveNext()) yield return cursor.Current;
                if (hasChange) waiting.Enqueue(at, (cursor.Current.Revision, at));
                if (hasChange && openBytes <= MaxCursorBytes) continue;
                cursor.Dispose();
                cursors[at] = null;
                openBytes -= Slices[at].File.CursorBytes;
            }
        }
        finally
        {
            foreach (var cursor in cursors) cursor?.Dispose();
        }
    }

    /// <summary>Returns the position of the first slice that does not end before a key.</summary>
    private int FindSlice(ReadOnlySpan<byte> key)
    {
        var low = 0;
        var high = Slices.Length;
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            if (Slices[middle].Range.EndsBefore(key)) low = middle + 1;
            else high = middle;
        }

        return low;
    }

    private IEnumerable<SSTableSlice> ListFrom(ReadOnlySpan<byte> key) => Slices.Skip(FindSlice(key));

    /// <summary>Lists the slices after a position. Only the first of them can need to be trimmed.</summary>
    private IEnumerable<SSTableSlice> ListAfter(CutPoint cut)
    {
        for (var at = FindSlice(cut.Key); at < Slices.Length; at++)
            if (Slices[at].After(cut) is { } first)
                return Slices.Skip(at + 1).Prepend(first);
        return [];
    }
}
