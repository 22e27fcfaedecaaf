using ActorQuorum.Core;

namespace ActorQuorum.StateMachine.Mvcc;

/// <summary>
/// The change log of the in-memory part of the index: the versions of all keys, ordered by revision and then by key. A key has at most one
/// version per revision. Watches use the history to find changes, and compaction uses it to find obsolete versions. One thread writes, and
/// any thread can read.
/// </summary>
/// <remarks>
/// New versions stay pending until <see cref="Close"/> publishes their revision atomically. Compaction removes versions from the front.
/// The keys of Akka.Persistence journals are compacted further than the others, so their versions are replaced in place by blank
/// placeholders, which readers skip.
/// </remarks>
internal sealed class KeyHistory
{
    /// <summary>The approximate size of a version, excluding its key and value.</summary>
    private const int VersionBytes = 100;

    /// <summary>
    /// A typical upper bound for the overhead of a version in an SSTable, which stores one row by key and one by revision.
    /// </summary>
    private const int RowBytes = 48;

    /// <summary>A larger value is stored in a separate value file, not in its row.</summary>
    private const int MaxRowValueBytes = 64;

    private static readonly byte[] s_blankKey = [0];

    /// <summary>The versions of the revision in progress. They are not yet visible to readers and can be undone.</summary>
    private List<KeyVersion> _pending = [];
    private bool _isInOrder = true;

    /// <summary>The number of pending versions that an incremental <see cref="Close"/> has already appended.</summary>
    private int _appendedCount;

    // A linked list of arrays, because a single array would be copied when it grows.
    private HistoryChunk _first;
    private HistoryChunk _last;

    /// <summary>The chunk at which <see cref="FindRecent"/> resumes its search.</summary>
    private HistoryChunk _recent;

    /// <summary>The number of versions that have been removed from the first chunk.</summary>
    private int _removedCount;

    /// <summary>
    /// The progress of <see cref="TryTakeJournal"/>: the target revision, and a reader that is null once that revision has been passed.
    /// </summary>
    private (long Revision, Reader? Reader) _journals;
    private long _addedBytes;
    private long _revision = 1;
    private long _oldest = CompactedRevision.None;
    private volatile RevisionGaps _gaps = RevisionGaps.None;

    public KeyHistory() => _first = _last = _recent = new(null, 0, 0);

    /// <summary>Restores a history from a snapshot. The versions must be sorted by revision and then by key.</summary>
    public KeyHistory(IEnumerable<KeyVersion> versions, long revision, long oldest)
        : this()
    {
        foreach (var version in versions)
        {
            Append(version);
        }

        (_revision, _oldest) = (revision, oldest);
    }

    /// <summary>The changes up to this revision are in older layers of the LSM tree. Zero if there are none.</summary>
    public long Start { get; init; }

    /// <summary>An approximate upper bound for the size of the versions in SSTables, which store the key twice for each version.</summary>
    public long WrittenBytes { get; private set; }

    /// <summary>The versions of the revision in progress.</summary>
    public IReadOnlyList<KeyVersion> Pending => _pending;

    public long Revision => Volatile.Read(ref _revision);

    /// <summary>The oldest readable revision. Versions of older revisions may have been removed.</summary>
    public long Oldest => Volatile.Read(ref _oldest);

    /// <summary>
    /// The revision numbers that the store has skipped after restores. A compaction does not remove these gaps, because an open watch may
    /// not have reached them yet.
    /// </summary>
    public RevisionGaps Gaps
    {
        get => _gaps;
        init => _gaps = value;
    }

    /// <summary>Continues at a later revision. A reader that sees the new <see cref="Revision"/> also sees the gap before it.</summary>
    public void SkipTo(long revision)
    {
        Invariant.Check(_pending.Count == 0, "revisions were skipped during a revision");
        _gaps = _gaps.Add(new(_revision, revision));
        Volatile.Write(ref _revision, revision);
    }

    /// <summary>Completes a revision without changes.</summary>
    public void AddEmptyRevision()
    {
        Invariant.Check(_pending.Count == 0, "an empty revision was added during a revision");
        Volatile.Write(ref _revision, _revision + 1);
    }

    /// <summary>Adds a version. If it belongs to a later revision, the revision in progress is closed first.</summary>
    public void Add(KeyVersion version)
    {
        if (_pending.Count > 0 && _pending[0].ModRevision < version.ModRevision)
        {
            Close();
        }

        Invariant.Check(
            version.ModRevision > _revision,
            $"a key was changed in revision {version.ModRevision}, but readers already see revision {_revision}");
        Invariant.Check(
            _pending.Count == 0 || _pending[0].ModRevision == version.ModRevision,
            $"a key was changed in revision {version.ModRevision} during revision {_pending[0].ModRevision}");
        Invariant.Check(_appendedCount == 0, $"a key was changed in revision {version.ModRevision}, which is already being closed");
        _isInOrder = _isInOrder && (_pending.Count == 0 || _pending[^1].Key.AsSpan().SequenceCompareTo(version.Key) < 0);
        _pending.Add(version);
    }

    /// <summary>Takes over the revision in progress from another history. This history must have no pending changes.</summary>
    public void AdoptPending(KeyHistory other)
    {
        (_pending, other._pending, _isInOrder) = (other._pending, _pending, other._isInOrder);
    }

    /// <summary>Removes the versions of the revision in progress.</summary>
    public void Undo() => Clear();

    /// <summary>
    /// Completes the revision in progress, at most <paramref name="limit"/> versions per call. All its versions become visible atomically.
    /// </summary>
    /// <returns>True when the revision is complete.</returns>
    public bool Close(int limit = int.MaxValue)
    {
        if (_pending.Count == 0)
        {
            return true;
        }

        SortPending();
        for (; _appendedCount < _pending.Count; _appendedCount++, limit--)
        {
            if (limit == 0)
            {
                return false;
            }

            Append(_pending[_appendedCount]);
        }

        Volatile.Write(ref _revision, _pending[0].ModRevision);
        Clear();
        return true;
    }

    /// <summary>Returns a reader for the remaining versions, starting at <paramref name="revision"/>.</summary>
    public Reader ReadFrom(long revision) => new(this, revision);

    /// <summary>
    /// Returns the oldest revision to keep in order to retain at least <paramref name="sizeBytes"/> of recent history. Only the writing
    /// thread may call this method.
    /// </summary>
    public long FindRecent(long sizeBytes)
    {
        while (_recent.Next is { } next && _addedBytes - next.PrecedingBytes >= sizeBytes)
        {
            _recent = next;
        }

        return _recent.FirstRevision;
    }

    /// <summary>
    /// Returns the oldest revision to keep in order to retain at most <paramref name="sizeBytes"/> of recent history. Returns the latest
    /// revision if even that revision is too large. Only the writing thread may call this method.
    /// </summary>
    public long FindOldestWithin(long sizeBytes)
    {
        var chunk = _last;
        while (chunk.Previous is { } previous && _addedBytes - chunk.PrecedingBytes <= sizeBytes)
        {
            chunk = previous;
        }

        var bytes = _addedBytes - (chunk.Next?.PrecedingBytes ?? _addedBytes);
        for (var at = chunk.Count - 1; at >= 0 && chunk.Versions[at] is { } version; at--)
        {
            bytes += GetSize(version);
            if (bytes > sizeBytes)
            {
                return Math.Min(version.ModRevision + 1, _revision);
            }
        }

        return Math.Max(_oldest, chunk.FirstRevision);
    }

    /// <summary>
    /// Makes the revisions below <paramref name="oldest"/> unreadable. The new <see cref="Oldest"/> is visible to readers before any
    /// version is removed.
    /// </summary>
    public void CompactTo(long oldest)
    {
        Close();
        if (oldest > _oldest)
        {
            Volatile.Write(ref _oldest, oldest);
        }
    }

    /// <summary>Removes and returns the oldest version below <see cref="Oldest"/>. Returns null if there is none.</summary>
    public KeyVersion? TakeCompacted()
    {
        if (_removedCount == HistoryChunk.Length && _first.Next is { } next)
        {
            next.Previous = null;
            _recent = _recent == _first ? next : _recent;
            (_first, _removedCount) = (next, 0);
        }

        if (_removedCount == _first.Count || _first.Versions[_removedCount] is not { } version || version.ModRevision >= _oldest)
        {
            return null;
        }

        Volatile.Write(ref _first.Versions[_removedCount], null);
        _removedCount++;
        if (!IsBlank(version)) WrittenBytes -= GetWrittenSize(version);
        return version;
    }

    /// <summary>
    /// Performs one step of compacting the journal keys. It visits the next version, and replaces it with a blank placeholder if it belongs
    /// to a journal key and is older than <paramref name="compacted"/>.
    /// </summary>
    /// <param name="compacted">The journals' compaction revision.</param>
    /// <param name="version">The visited version, or null if it does not belong to a journal key or a pass has just ended.</param>
    /// <returns>False if no version is left.</returns>
    public bool TryTakeJournal(long compacted, out KeyVersion? version)
    {
        version = null;
        if (_journals.Reader is null && _journals.Revision < compacted) _journals = (compacted, ReadFrom(_journals.Revision));
        if (_journals.Reader is not { } reader) return false;
        if (!reader.MoveNextSkippingRemoved() || reader.Current.ModRevision > _journals.Revision)
        {
            _journals.Reader = null;
            return true;
        }

        version = CompactionWatermark.IsJournal(reader.Current.Key) ? reader.Current : null;
        if (version?.ModRevision < compacted)
        {
            WrittenBytes -= GetWrittenSize(version);
            reader.ReplaceWithBlank();
        }

        _journals.Reader = reader;
        return true;
    }

    /// <summary>Sorts the revision in progress, so that closing it takes less time.</summary>
    public void SortPending()
    {
        if (_isInOrder) return;

        // A txn can change a key several times. Sort its last version (the one with the most predecessors) first, and keep only that.
        _pending.Sort(static (left, right) =>
            left.Key.AsSpan().SequenceCompareTo(right.Key) is not 0 and var order ? order : GetDepth(right).CompareTo(GetDepth(left)));
        var kept = 0;
        for (var i = 0; i < _pending.Count; i++)
            if (kept == 0 || !_pending[i].Key.AsSpan().SequenceEqual(_pending[kept - 1].Key))
                _pending[kept++] = _pending[i];
        _pending.RemoveRange(kept, _pending.Count - kept);
        _isInOrder = true;
    }

    /// <summary>Counts the earlier versions of a key in the same revision.</summary>
    private static int GetDepth(KeyVersion version) =>
        version.Older is { } older && older.ModRevision == version.ModRevision ? 1 + GetDepth(older) : 0;

    private void Clear()
    {
        _pending.Clear();
        if (_pending.Capacity > HistoryChunk.Length) _pending.Capacity = HistoryChunk.Length;
        (_isInOrder, _appendedCount) = (true, 0);
    }

    private void Append(KeyVersion version)
    {
        if (_last.Count == HistoryChunk.Length)
        {
            var next = new HistoryChunk(_last, version.ModRevision, _addedBytes);
            _last.Next = next;
            Volatile.Write(ref _last, next);
        }

        _last.HasOnlyJournals = _last.HasOnlyJournals && CompactionWatermark.IsJournal(version.Key);
        _last.Versions[_last.Count] = version;
        _last.Count++;
        _addedBytes += GetSize(version);
        WrittenBytes += GetWrittenSize(version);
    }

    private static bool IsBlank(KeyVersion version) => ReferenceEquals(version.Key, s_blankKey);

    private static long GetWrittenSize(KeyVersion version) =>
        RowBytes + (2L * version.Key.Length) + (version.ValueLength <= MaxRowValueBytes ? version.ValueLength : 0);

    private static long GetSize(KeyVersion version) => VersionBytes + version.Key.Length + version.ValueLength;

    /// <summary>Reads the history on any thread. It stops early if a concurrent compaction has removed the next version.</summary>
    internal struct Reader
    {
        private HistoryChunk _chunk;
        private int _next;

        /// <summary>Starts at the first version at or after <paramref name="revision"/>.</summary>
        public Reader(KeyHistory history, long revision)
        {
            Latest = history.Revision;
            _chunk = Volatile.Read(ref history._last);
            while (_chunk.FirstRevision >= revision && _chunk.Previous is { } previous)
            {
                _chunk = previous;
            }

            _next = _chunk.Search(revision);
        }

        /// <summary>The last revision that this reader returns, which is the history's revision when the reader was created.</summary>
        public long Latest { get; }

        public KeyVersion Current { get; private set; } = null!;

        public bool MoveNext()
        {
            while (MoveToSlot())
                if (!IsBlank(Current))
                    return true;
            return false;
        }

        /// <summary>Skips the chunks that contain only versions of journal keys.</summary>
        public void SkipJournals()
        {
            while (_chunk.Next is { } next && _chunk.HasOnlyJournals)
            {
                _chunk = next;
                _next = 0;
            }
        }

        /// <summary>
        /// Like <see cref="MoveNext"/>, but skips versions that a compaction has removed instead of stopping. Only the writing thread may
        /// call it.
        /// </summary>
        public bool MoveNextSkippingRemoved()
        {
            for (; !MoveNext(); _next++)
                if (_next >= _chunk.Count || _chunk.Versions[_next] is not null)
                    return false;
            return true;
        }

        /// <summary>
        /// Replaces the current version with a placeholder of the same revision, which keeps the chunk searchable. Adjacent placeholders of
        /// one revision share an object.
        /// </summary>
        public readonly void ReplaceWithBlank() => Volatile.Write(
            ref _chunk.Versions[_next - 1],
            _next > 1 && _chunk.Versions[_next - 2] is { } before && IsBlank(before) && before.ModRevision == Current.ModRevision
                ? before
                : KeyVersion.Restored(s_blankKey, Current.ModRevision, 0, 0, ReadOnlyMemory<byte>.Empty, 0));

        private bool MoveToSlot()
        {
            if (_next == HistoryChunk.Length && _chunk.Next is { } next)
            {
                (_chunk, _next) = (next, 0);
            }

            if (_next >= _chunk.Count || Volatile.Read(ref _chunk.Versions[_next]) is not { } version || version.ModRevision > Latest)
            {
                return false;
            }

            Current = version;
            _next++;
            return true;
        }
    }
}
