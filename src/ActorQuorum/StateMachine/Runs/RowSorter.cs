using System.Buffers;
using System.Runtime.InteropServices;
using ActorQuorum.Durability.Tables;
using ActorQuorum.Durability.Values;

namespace ActorQuorum.StateMachine.Runs;

/// <summary>
/// Collects rows that arrive in key order, and returns them ordered by a number and then by key. The rows lie in a few pooled arrays,
/// because an object for each row would live just long enough to cause full garbage collections.
/// </summary>
/// <param name="store">Counts the memory.</param>
internal sealed class RowSorter(ValueStore store) : IDisposable
{
    private const int ChunkBytes = 64 << 10;
    private const int EntryBytes = 16;

    private readonly List<byte[]> _chunks = [];
    private Entry[] _entries = [];
    private int _filled;
    private long _countedBytes;

    public int Count { get; private set; }

    /// <summary>The size of the rows, in memory and roughly in the file.</summary>
    public long SizeBytes { get; private set; }

    public void Add(long number, ReadOnlySpan<byte> key, ReadOnlySpan<byte> fields)
    {
        var keyLength = sizeof(long) + key.Length;
        var row = Allocate(number, sizeof(int) + keyLength + fields.Length);
        MemoryMarshal.Write(row, keyLength);
        KeyFile.WriteRowNumber(row[sizeof(int)..], number);
        key.CopyTo(row[(sizeof(int) + sizeof(long))..]);
        fields.CopyTo(row[(sizeof(int) + keyLength)..]);
    }

    /// <summary>Returns the lowest number.</summary>
    public long Sort()
    {
        _entries.AsSpan(0, Count).Sort();
        return Count == 0 ? long.MaxValue : _entries[0].Number;
    }

    /// <summary>Returns the number of a row followed by its key, as a table stores them.</summary>
    public ReadOnlySpan<byte> GetRow(int at, out RowReader fields)
    {
        var row = _chunks[_entries[at].Chunk].AsSpan(_entries[at].Offset);
        var keyLength = MemoryMarshal.Read<int>(row);
        fields = new(row[(sizeof(int) + keyLength)..]);
        return row.Slice(sizeof(int), keyLength);
    }

    public void Dispose()
    {
        foreach (var chunk in _chunks)
            if (chunk.Length == ChunkBytes)
                ArrayPool<byte>.Shared.Return(chunk);
        _chunks.Clear();
        _entries = [];
        Count = 0;
        Take(-_countedBytes);
    }

    private Span<byte> Allocate(long number, int length)
    {
        if (_chunks.Count == 0 || _filled + length > _chunks[^1].Length)
        {
            _chunks.Add(length <= ChunkBytes ? ArrayPool<byte>.Shared.Rent(ChunkBytes) : new byte[length]);
            _filled = 0;
            Take(_chunks[^1].Length);
        }

        if (Count == _entries.Length)
        {
            var added = Math.Max(16, Count);
            Array.Resize(ref _entries, Count + added);
            Take((long)added * EntryBytes);
        }

        _entries[Count] = new(number, _chunks.Count - 1, _filled);
        Count++;
        SizeBytes += length + EntryBytes;
        _filled += length;
        return _chunks[^1].AsSpan(_filled - length, length);
    }

    private void Take(long bytes)
    {
        _countedBytes += bytes;
        store.AddUpkeepMemory(bytes);
    }

    /// <summary>Rows with equal numbers keep the order in which they arrived.</summary>
    private readonly record struct Entry(long Number, int Chunk, int Offset) : IComparable<Entry>
    {
        public int CompareTo(Entry other)
        {
            if (Number != other.Number) return Number < other.Number ? -1 : 1;
            return Chunk != other.Chunk ? Chunk - other.Chunk : Offset - other.Offset;
        }
    }
}
