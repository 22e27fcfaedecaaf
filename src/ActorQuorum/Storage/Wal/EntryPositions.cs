using System.Runtime.InteropServices;
using ActorQuorum.Core;

namespace ActorQuorum.Durability.Wal;

/// <summary>
/// An in-memory index from a Raft log index to the segment and file offset of the entry's record in the write-ahead log, so that
/// <see cref="LogReader"/> can read entries back. Each position is packed into eight bytes.
/// </summary>
internal sealed class EntryPositions
{
    /// <summary>A packed position has the file offset in this many low bits, and the segment number above them.</summary>
    private const int OffsetBits = 31;

    private readonly List<long> _positions = [];
    private long _firstIndex;

    /// <summary>Adds an entry. It replaces the entries from its index on, or all entries if there would be a gap.</summary>
    public void Add(long index, long segment, long offset)
    {
        Invariant.Check(offset >> OffsetBits == 0, $"entry {index} is at offset {offset}, which is beyond the largest log segment");
        if (index < _firstIndex || index > _firstIndex + _positions.Count) _firstIndex = index;
        CollectionsMarshal.SetCount(_positions, (int)(index - _firstIndex));
        _positions.Add((segment << OffsetBits) | offset);
    }

    public void RemoveUpTo(long index)
    {
        if (index < _firstIndex) return;
        _positions.RemoveRange(0, (int)Math.Min(index + 1 - _firstIndex, _positions.Count));
        _firstIndex = index + 1;
    }

    /// <summary>Returns the offsets of consecutive entries that begin within <paramref name="sizeBytes"/> in one segment.</summary>
    public List<int> Find(long from, long last, int sizeBytes, out long segment)
    {
        List<int> offsets = [];
        segment = 0;
        if (from < _firstIndex || from >= _firstIndex + _positions.Count) return offsets;
        var first = _positions[(int)(from - _firstIndex)];
        segment = first >> OffsetBits;
        foreach (var position in CollectionsMarshal.AsSpan(_positions)[(int)(from - _firstIndex)..])
        {
            if (from + offsets.Count > last || position >> OffsetBits != segment || position - first >= sizeBytes) break;
            offsets.Add((int)(position & int.MaxValue));
        }

        return offsets;
    }
}
