using System.Collections.Immutable;
using System.Runtime.InteropServices;
using ActorQuorum.Core;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.Durability.Wal;

/// <summary>
/// The log store of a node without a disk (<c>storage = memory</c>). It only counts the bytes of the entries, because the Raft core of such
/// a node keeps all entries in memory itself.
/// </summary>
internal sealed class MemoryLog : ILogStore
{
    private readonly List<int> _sizes = [];

    /// <summary>The index of the last entry that a snapshot has replaced.</summary>
    private long _base;
    private bool _isClosed;

    public long SizeBytes { get; private set; }

    public void Write(IReadOnlyList<PersistRequest> batch)
    {
        ObjectDisposedException.ThrowIf(_isClosed, this);
        foreach (PersistRequest persist in batch)
        {
            if (persist.Base is { } logBase)
                Drop(logBase);
            if (persist.TruncateFrom != 0)
                Truncate(persist.TruncateFrom);
            foreach (Entry entry in persist.Entries)
            {
                SizeBytes += entry.SizeBytes;
                _sizes.Add(entry.SizeBytes);
            }

            Invariant.Check(
                _base + _sizes.Count == persist.LastIndex,
                $"the log in memory ends at entry {_base + _sizes.Count}, but the Raft core's log at {persist.LastIndex}");
        }
    }

    public ImmutableArray<Entry> Read(int group, long from, long last, int sizeBytes) =>
        throw new InvalidOperationException("A node without a disk keeps all its entries in the core.");

    public void Flush() => ObjectDisposedException.ThrowIf(_isClosed, this);

    public void WriteSyncMark()
    {
    }

    public Action? TakeTrimJob() => null;

    public void Close() => _isClosed = true;

    public void Dispose() => Close();

    private void Drop(LogBase logBase)
    {
        int removedCount = logBase.IsReset ? _sizes.Count : (int)(logBase.Index - _base);
        RemoveEntries(0, removedCount);
        _base = logBase.Index;
    }

    private void Truncate(long from)
    {
        int keptCount = (int)(from - 1 - _base);
        RemoveEntries(keptCount, _sizes.Count - keptCount);
    }

    private void RemoveEntries(int from, int count)
    {
        foreach (int size in CollectionsMarshal.AsSpan(_sizes).Slice(from, count))
            SizeBytes -= size;
        _sizes.RemoveRange(from, count);
    }
}
