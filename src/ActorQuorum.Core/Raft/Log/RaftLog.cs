using System.Collections.Immutable;
using System.Runtime.InteropServices;

namespace ActorQuorum.Core.Raft.Log;

/// <summary>
/// The in-memory view of the Raft log that <see cref="RaftCore"/> works on. It tracks which entries are durable and which have not been
/// submitted to storage yet. Only the newest entries are in memory; for those before <see cref="FirstLoadedIndex"/>, it keeps just the term
/// and the size. Entries up to <see cref="BaseIndex"/> are committed and have been replaced by a snapshot (Raft §7).
/// </summary>
internal sealed class RaftLog
{
    private readonly List<Entry?> _entries;

    /// <summary>The first index of each term among the entries that are not in memory.</summary>
    private readonly List<(long Index, long Term)> _unloadedTerms = [];

    /// <summary>Running totals of the entry sizes, including compacted entries, so the size of any range is one subtraction.</summary>
    private readonly List<long> _sizes = [];
    private long _compactedSizeBytes;

    /// <summary>The first entry that has not been submitted to storage.</summary>
    private long _firstPendingIndex;

    /// <summary>The index from which storage must still truncate its log, or zero.</summary>
    private long _truncatedFrom;
    private LogBase? _pendingBase;
    private (long From, long Last, long SizeBytes, ImmutableArray<Entry> Entries) _lastSlice = (0, 0, 0, []);

    public RaftLog(IReadOnlyList<Entry> durable, LogBase? logBase = null)
    {
        (BaseIndex, BaseTerm) = (logBase?.Index ?? 0, logBase?.Term ?? 0);
        _entries = [.. durable];
        Invariant.Check(
            durable.Count == 0 || (durable[0].Index == FirstIndex && durable[^1].Index == LastIndex),
            $"the {durable.Count} recovered entries do not follow entry {BaseIndex} without a gap");
        foreach (var entry in durable) RecordSize(entry);
        DurableIndex = LastIndex;
        _firstPendingIndex = LastIndex + 1;
        FirstLoadedIndex = FirstIndex;
        Unload(durable.LastOrDefault(entry => entry.UnloadedBytes > 0)?.Index ?? 0);
    }

    public long SizeBytes => SizeBetween(BaseIndex, LastIndex);

    /// <summary>The last index that was replaced by a snapshot; zero if the log is complete.</summary>
    public long BaseIndex { get; private set; }

    public long BaseTerm { get; private set; }

    public long FirstIndex => BaseIndex + 1;

    public long FirstLoadedIndex { get; private set; }

    public IEnumerable<Entry> LoadedEntries => _entries.OfType<Entry>();

    public long LastIndex => BaseIndex + _entries.Count;

    public long LastTerm => TermAt(LastIndex);

    public long DurableIndex { get; private set; }

    /// <summary>Incremented by every truncation. An acknowledgement for an older generation may refer to removed entries.</summary>
    public long Generation { get; private set; }

    public bool HasPendingChanges => _truncatedFrom > 0 || _firstPendingIndex <= LastIndex || _pendingBase is not null;

    public Entry this[long index] =>
        _entries[GetPosition(index)] ?? throw new InvariantViolationException($"entry {index} is only on the disk");

    /// <summary>
    /// Returns the term at <paramref name="index"/>, which must not be before the base. The term is zero before the first entry.
    /// </summary>
    public long TermAt(long index) =>
        index == BaseIndex ? BaseTerm : _entries[GetPosition(index)]?.Term ?? _unloadedTerms[FindUnloadedTerm(index)].Term;

    /// <summary>
    /// Whether the entry at <paramref name="index"/> has this term (the consistency check of Raft §5.3). Entries before the base are
    /// committed and therefore match every leader's log.
    /// </summary>
    public bool Matches(long index, long term) => index < BaseIndex || (index <= LastIndex && TermAt(index) == term);

    /// <summary>
    /// Whether an entry with the same index and term but a different payload is in memory. Raft rules this out, but a cluster whose disks
    /// were restored to an earlier state can use a term twice.
    /// </summary>
    public bool HasOtherContent(Entry entry) =>
        entry.Index >= FirstLoadedIndex && entry.Index <= LastIndex && TermAt(entry.Index) == entry.Term
        && !this[entry.Index].Payload.Span.SequenceEqual(entry.Payload.Span);

    /// <summary>Whether a candidate's log is at least as up to date as this log (Raft §5.4.1).</summary>
    public bool IsUpToDate(long lastIndex, long lastTerm) => lastTerm > LastTerm || (lastTerm == LastTerm && lastIndex >= LastIndex);

    /// <summary>
    /// Returns the last index up to <paramref name="index"/> whose term is at most <paramref name="term"/>. The leader's and follower's
    /// logs cannot match beyond that index. An index before the base is returned unchanged, because its term is unknown.
    /// </summary>
    public long LastPossibleMatch(long index, long term)
    {
        var candidate = Math.Min(index, LastIndex);
        while (candidate > BaseIndex && TermAt(candidate) > term) candidate--;
        return candidate;
    }

    public void Append(Entry entry)
    {
        Invariant.Check(entry.Index == LastIndex + 1, $"entry {entry.Index} was appended after entry {LastIndex}");
        Invariant.Check(entry.Term >= LastTerm, $"an entry of term {entry.Term} was appended after term {LastTerm}");
        _entries.Add(entry);
        RecordSize(entry);
    }

    /// <summary>Removes the entries from <paramref name="index"/> on, because they conflict with the leader's log (Raft §5.3).</summary>
    public void TruncateFrom(long index)
    {
        Invariant.Check(
            index > BaseIndex && index <= LastIndex + 1,
            $"cannot truncate from entry {index}: the log has the entries {FirstIndex} to {LastIndex}");
        var keepCount = (int)(index - BaseIndex - 1);
        _entries.RemoveRange(keepCount, _entries.Count - keepCount);
        _sizes.RemoveRange(keepCount, _sizes.Count - keepCount);
        _unloadedTerms.RemoveAll(start => start.Index >= index);
        FirstLoadedIndex = Math.Min(FirstLoadedIndex, index);
        Generation++;
        DurableIndex = Math.Min(DurableIndex, index - 1);
        if (index < _firstPendingIndex)
        {
            _firstPendingIndex = index;
            _truncatedFrom = index;
        }
    }

    /// <summary>Raft §7: removes the entries up to <paramref name="index"/>, because a snapshot has replaced them.</summary>
    public void CompactTo(long index)
    {
        Invariant.Check(
            index > BaseIndex && index <= DurableIndex,
            $"cannot compact up to entry {index}: the log starts after entry {BaseIndex} and is durable up to {DurableIndex}");
        var term = TermAt(index);
        _compactedSizeBytes = SizeUpTo(index);
        _entries.RemoveRange(0, (int)(index - BaseIndex));
        _sizes.RemoveRange(0, (int)(index - BaseIndex));
        _unloadedTerms.RemoveRange(0, Math.Max(0, FindUnloadedTerm(index)));
        FirstLoadedIndex = Math.Max(FirstLoadedIndex, index + 1);
        (BaseIndex, BaseTerm) = (index, term);
        _pendingBase = new(index, term, _pendingBase?.IsReset ?? false);
    }

    /// <summary>Raft §7: replaces the whole log after a snapshot was installed.</summary>
    public void Reset(long index, long term)
    {
        Invariant.Check(index >= BaseIndex, $"a snapshot up to entry {index} would replace the newer one up to entry {BaseIndex}");
        _entries.Clear();
        _sizes.Clear();
        _unloadedTerms.Clear();
        FirstLoadedIndex = index + 1;
        _compactedSizeBytes = 0;
        (BaseIndex, BaseTerm) = (index, term);
        Generation++;
        DurableIndex = index;
        _firstPendingIndex = index + 1;
        _truncatedFrom = 0;
        _pendingBase = new(index, term, IsReset: true);
    }

    /// <summary>Returns the total size of the entries after <paramref name="after"/>, up to <paramref name="last"/>.</summary>
    public long SizeBetween(long after, long last) => SizeUpTo(last) - SizeUpTo(after);

    /// <summary>
    /// Returns the lowest index such that the entries after it, up to <paramref name="last"/>, fit in <paramref name="sizeBytes"/>.
    /// The result is never before the base.
    /// </summary>
    public long MinIndexWithin(long last, long sizeBytes)
    {
        var bytesToDrop = SizeUpTo(last) - sizeBytes;
        if (bytesToDrop <= _compactedSizeBytes) return BaseIndex;
        var position = _sizes.BinarySearch(bytesToDrop);
        return FirstIndex + (position < 0 ? ~position : position);
    }

    /// <summary>
    /// Returns as many entries from <paramref name="from"/> to <paramref name="last"/> as fit in <paramref name="sizeBytes"/>.
    /// The first entry is included even if it exceeds the limit.
    /// </summary>
    public ImmutableArray<Entry> Slice(long from, long last, long sizeBytes)
    {
        // Reuse the previous slice if possible, because all up-to-date followers are sent the same entries.
        if (_lastSlice.From == from && _lastSlice.Last == last && _lastSlice.SizeBytes == sizeBytes && IsCurrent(_lastSlice.Entries))
            return _lastSlice.Entries;
        var count = 0;
        for (long size = 0; from + count <= last; count++)
        {
            size += this[from + count].SizeBytes;
            if (count > 0 && size > sizeBytes) break;
        }

        var slice = new Entry[count];
        _entries.CopyTo((int)(from - FirstIndex), slice, 0, count);
        var entries = ImmutableCollectionsMarshal.AsImmutableArray(slice);
        _lastSlice = (from, last, sizeBytes, entries);
        return entries;
    }

    /// <summary>Returns the changes since the last call, which the caller must submit to storage.</summary>
    public (LogBase? Base, long TruncateFrom, ImmutableArray<Entry> Entries) TakePendingChanges()
    {
        var result =
            (_pendingBase, _truncatedFrom, _firstPendingIndex > LastIndex ? [] : Slice(_firstPendingIndex, LastIndex, long.MaxValue));
        _pendingBase = null;
        _truncatedFrom = 0;
        _firstPendingIndex = LastIndex + 1;
        return result;
    }

    /// <summary>
    /// Marks entries as durable. Acknowledgements for an older generation are ignored, because those entries may have been truncated.
    /// </summary>
    public void Acknowledge(long lastIndex, long generation)
    {
        Invariant.Check(
            generation != Generation || lastIndex <= LastIndex,
            $"storage has acknowledged entry {lastIndex}, but the last entry is {LastIndex}");
        if (generation == Generation) DurableIndex = Math.Max(DurableIndex, lastIndex);
    }

    /// <summary>Removes the oldest durable entries from memory, until the rest fits in <paramref name="sizeBytes"/>.</summary>
    public void LimitMemory(long sizeBytes)
    {
        while (FirstLoadedIndex <= DurableIndex && SizeBetween(FirstLoadedIndex - 1, LastIndex) > sizeBytes) Unload(FirstLoadedIndex);
    }

    private void Unload(long lastIndex)
    {
        for (; FirstLoadedIndex <= lastIndex; FirstLoadedIndex++)
        {
            var term = this[FirstLoadedIndex].Term;
            if (_unloadedTerms.Count == 0 || _unloadedTerms[^1].Term != term) _unloadedTerms.Add((FirstLoadedIndex, term));
            _entries[(int)(FirstLoadedIndex - FirstIndex)] = null;
        }
    }

    /// <summary>Returns an entry's position in the lists of entries and sizes.</summary>
    private int GetPosition(long index)
    {
        Invariant.Check(
            index > BaseIndex && index <= LastIndex, $"entry {index} is not in the log, which has the entries {FirstIndex} to {LastIndex}");
        return (int)(index - FirstIndex);
    }

    private int FindUnloadedTerm(long index)
    {
        var at = _unloadedTerms.Count - 1;
        while (at >= 0 && _unloadedTerms[at].Index > index) at--;
        return at;
    }

    private void RecordSize(Entry entry) => _sizes.Add((_sizes.Count > 0 ? _sizes[^1] : _compactedSizeBytes) + entry.SizeBytes);

    private long SizeUpTo(long index) => index == BaseIndex ? _compactedSizeBytes : _sizes[GetPosition(index)];

    /// <summary>Whether a cached slice is still in memory, and has not been replaced after a truncation.</summary>
    private bool IsCurrent(ImmutableArray<Entry> slice) =>
        !slice.IsEmpty && slice[0].Index >= FirstLoadedIndex && slice[^1].Index <= LastIndex
        && ReferenceEquals(this[slice[^1].Index], slice[^1]);
}
