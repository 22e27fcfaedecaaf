using System.Collections.Immutable;

namespace ActorQuorum.Core.Raft.Log;

/// <summary>
/// A request from the Raft core to read log entries that are no longer in memory. The result can have fewer entries, or none if the log has
/// changed.
/// </summary>
/// <param name="Reader">The follower that needs them, or none for the state machine.</param>
/// <param name="From">The first index.</param>
/// <param name="Last">The highest index to read.</param>
internal readonly record struct LogRead(MemberId Reader, long From, long Last);

/// <summary>
/// Supplies one consumer of the Raft log (a follower or the state machine) with entries, from memory or from the disk. The core does no
/// I/O, so for evicted entries the cursor emits a <see cref="LogRead"/> and buffers its result.
/// </summary>
internal sealed class LogCursor(MemberId reader)
{
    private ImmutableArray<Entry> _read = [];
    private bool _isReading;

    /// <summary>
    /// Returns the entries from <paramref name="from"/> to <paramref name="last"/> that fit in <paramref name="sizeBytes"/>, and at least
    /// one. If the first entry is only on the disk, returns none and adds a request to <paramref name="reads"/>.
    /// </summary>
    public ImmutableArray<Entry> Take(RaftLog log, long from, long last, long sizeBytes, List<LogRead> reads)
    {
        Invariant.Check(
            from >= log.FirstIndex && last <= log.LastIndex,
            $"the entries {from} to {last} were requested, but the log has the entries {log.FirstIndex} to {log.LastIndex}");
        if (from >= log.FirstLoadedIndex)
        {
            _read = [];
            return log.Slice(from, last, sizeBytes);
        }

        // Find the first entry in the buffer from the last disk read. If it is not there, start is the end of the buffer.
        var start = _read.IsEmpty || from < _read[0].Index ? _read.Length : (int)Math.Min(from - _read[0].Index, _read.Length);
        var end = start;
        for (long size = 0; end < _read.Length && _read[end] is var entry && entry.Index <= last; end++)
        {
            // The log may have been truncated since the read. An entry with the same index and term is the same entry (Raft §5.3).
            if (log.TermAt(entry.Index) != entry.Term) break;
            size += entry.SizeBytes;
            if (end > start && size > sizeBytes) break;
        }

        if (end > start) return _read[start..end];
        if (!_isReading) reads.Add(new(reader, from, log.FirstLoadedIndex - 1));
        (_read, _isReading) = ([], true);
        return [];
    }

    public void OnRead(ImmutableArray<Entry> entries)
    {
        Invariant.Check(
            entries.IsEmpty || entries[^1].Index - entries[0].Index == entries.Length - 1,
            $"the {entries.Length} entries that were read from index {entries[0].Index} on are not consecutive");
        _read = entries;
        _isReading = false;
    }
}
