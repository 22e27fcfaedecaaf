using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Durability.Wal;

namespace ActorQuorum.TestKit.Disk;

/// <summary>
/// Wraps a simulated node's write-ahead log and records what was written and flushed. The invariants use this record as the ground truth of
/// what is durable, so that they need not trust the node's own state.
/// </summary>
internal sealed class RecordedLog(ILogStore inner, DurableState recovered, IEnumerable<Entry> entries, Func<TimeSpan> now) : ILogStore
{
    private const int CheckedTrims = 3;

    private readonly List<PersistRequest> _unflushed = [];
    private long _flushedBytes;

    /// <summary>
    /// The value that <see cref="MarkedBytes"/> will have after the next flush. Writing a batch raises it, because each batch also records
    /// how many bytes were flushed before it.
    /// </summary>
    private long _pendingMarkedBytes;
    private long _batchStart;
    private int _trimsToCheck;
    private readonly List<Entry> _entries = [.. entries];
    private LogBase _base = recovered.Base;

    /// <summary>
    /// Runs a trim (the deletion of old segments) and checks that the log is still recoverable. Only the first few trims after a truncation
    /// are checked, because they may delete the segment that holds the truncated entries, and recovery must then still be able to replay
    /// the truncation.
    /// </summary>
    public Action<Action>? CheckTrim { get; init; }

    /// <summary>The flushed term and vote.</summary>
    public HardState State { get; private set; } = recovered.State;

    public long LastIndex => _base.Index + _entries.Count;

    public long LastTerm => _entries.Count > 0 ? _entries[^1].Term : _base.Term;

    /// <summary>The index of the last entry that was replaced by a snapshot.</summary>
    public long BaseIndex => _base.Index;

    /// <summary>The terms of the durable entries after <see cref="BaseIndex"/>.</summary>
    public IReadOnlyList<long> Terms => _entries.ConvertAll(entry => entry.Term);

    /// <summary>
    /// The number of log bytes that the latest sync mark on disk covers. A sync mark is a log record which states how much of the log had
    /// been flushed. Only marks written since the last restart count.
    /// </summary>
    public long MarkedBytes { get; private set; }

    /// <summary>The byte range of the last flushed batch in the log.</summary>
    public (long Start, long End) LastBatch { get; private set; }

    /// <summary>When the last batch was flushed. Null if this process has flushed none.</summary>
    public TimeSpan? LastBatchFlush { get; private set; }

    public long SizeBytes => inner.SizeBytes;

    /// <summary>
    /// The last index that is guaranteed to survive a crash. It can be lower than <see cref="LastIndex"/>, because an unflushed truncation,
    /// or an unflushed reset of the log to a received snapshot, may already have reached the disk.
    /// </summary>
    public long GuaranteedIndex =>
        _unflushed.Where(persist => persist.TruncateFrom > 0).Select(persist => persist.TruncateFrom - 1)
            .Concat(_unflushed.Where(persist => persist.Base is { IsReset: true }).Select(persist => persist.Base!.Index))
            .Append(LastIndex).Min();

    public Entry this[long index] => _entries[(int)(index - _base.Index - 1)];

    /// <summary>
    /// Whether an entry with this index and term is durable. Always true for entries before <see cref="BaseIndex"/>, because a
    /// snapshot covers them.
    /// </summary>
    public bool Contains(long index, long term) =>
        index < _base.Index || (index <= LastIndex && (index == _base.Index ? _base.Term : this[index].Term) == term);

    public void Write(IReadOnlyList<PersistRequest> batch)
    {
        _pendingMarkedBytes = _flushedBytes;
        _batchStart = inner.SizeBytes;

        // Record the batch first, because part of a failed write may still reach the disk.
        _unflushed.AddRange(batch);
        inner.Write(batch);
    }

    public ImmutableArray<Entry> Read(int group, long from, long last, int sizeBytes) => inner.Read(group, from, last, sizeBytes);

    public void Flush()
    {
        inner.Flush();
        if (_unflushed.Count > 0)
        {
            LastBatch = (_batchStart, inner.SizeBytes);
            LastBatchFlush = now();
        }

        foreach (var persist in _unflushed) Apply(persist);
        _unflushed.Clear();
        MarkedBytes = _pendingMarkedBytes;
        _flushedBytes = inner.SizeBytes;
    }

    public void WriteSyncMark()
    {
        _pendingMarkedBytes = _flushedBytes;
        inner.WriteSyncMark();
    }

    /// <summary>Returns the job that deletes obsolete segments, or null if there are none.</summary>
    public Action? TakeTrimJob()
    {
        var before = inner.SizeBytes;
        var trim = inner.TakeTrimJob();

        // Offsets are relative to the first remaining segment.
        var trimmedBytes = before - inner.SizeBytes;
        MarkedBytes -= trimmedBytes;
        _flushedBytes -= trimmedBytes;
        _pendingMarkedBytes -= trimmedBytes;
        LastBatch = (LastBatch.Start - trimmedBytes, LastBatch.End - trimmedBytes);
        if (trim is null || _trimsToCheck == 0 || CheckTrim is null) return trim;
        _trimsToCheck--;
        return () => CheckTrim(trim);
    }

    public void Close() => inner.Close();

    public void Dispose() => inner.Dispose();

    private void Apply(PersistRequest persist)
    {
        State = persist.State ?? State;
        if (persist.Base is { } newBase)
        {
            _entries.RemoveRange(0, newBase.IsReset ? _entries.Count : (int)(newBase.Index - _base.Index));
            _base = newBase;
        }

        if (persist.TruncateFrom > 0)
        {
            _trimsToCheck = CheckedTrims;
            var keptCount = (int)(persist.TruncateFrom - 1 - _base.Index);
            _entries.RemoveRange(keptCount, _entries.Count - keptCount);
        }

        _entries.AddRange(persist.Entries);
    }
}
