using System.Buffers;
using ActorQuorum.Core;
using ActorQuorum.Durability.Tables;
using ActorQuorum.Durability.Values;

namespace ActorQuorum.StateMachine.Runs;

/// <summary>
/// Collects rows that arrive in key order, and returns them ordered by a number and then by key. The rows lie in a few pooled chunks,
/// because an object for each row would live just long enough to cause full garbage collections. As in a <see cref="Block"/>, each key
/// omits what it shares with the first one of its chunk.
/// </summary>
/// <param name="store">Counts the memory.</param>
internal sealed class RowSorter(ValueStore store) : IDisposable
{
    private const int ChunkBytes = 64 << 10;
    private const int EntryBytes = 16;

    /// <summary>About the most that a row takes besides its key and its fields, including its entry.</summary>
    private const int RowBytes = 28;

    private readonly List<ArraySegment<byte>> _chunks = [];
    private readonly ArrayBufferWriter<byte> _row = new();
    private Entry[]? _entries;
    private long _countedBytes;

    public int Count { get; private set; }

    /// <summary>The size of the rows with whole keys. They take at most about that much, in memory and in the file.</summary>
    public long SizeBytes { get; private set; }

    public void Add(long number, ReadOnlySpan<byte> key, ReadOnlySpan<byte> fields)
    {
        Invariant.Check(_entries is null, "a row was added after the sorting");
        var hasChunk = _chunks.Count > 0;
        Encode(number, key, hasChunk ? key.CommonPrefixLength(GetFirstKey(_chunks[^1])) : 0, fields);
        if (!hasChunk || _chunks[^1].Count + _row.WrittenCount > _chunks[^1].Array!.Length)
        {
            Encode(number, key, shared: 0, fields);
            AddChunk(_row.WrittenCount);
        }

        var chunk = _chunks[^1];
        _row.WrittenSpan.CopyTo(chunk.Array.AsSpan(chunk.Count));
        _chunks[^1] = new(chunk.Array!, 0, chunk.Count + _row.WrittenCount);
        Count++;
        SizeBytes += RowBytes + key.Length + fields.Length;
    }

    /// <summary>Returns the lowest number.</summary>
    public long Sort()
    {
        _entries = ArrayPool<Entry>.Shared.Rent(Count);
        Take((long)_entries.Length * EntryBytes);
        var listed = 0;
        for (var chunk = 0; chunk < _chunks.Count; chunk++)
        {
            var reader = new RowReader(_chunks[chunk]);
            while (reader.Position < _chunks[chunk].Count)
            {
                var offset = reader.Position;
                _entries[listed++] = new(Decode(ref reader).Number, chunk, offset);
            }
        }

        _entries.AsSpan(0, Count).Sort();
        return Count == 0 ? long.MaxValue : _entries[0].Number;
    }

    /// <summary>Returns the number of a row followed by its key, as a table stores them. The result is valid until the next call.</summary>
    public ReadOnlySpan<byte> GetRow(int at, out RowReader fields)
    {
        var chunk = _chunks[_entries![at].Chunk];
        var reader = new RowReader(chunk.AsSpan(_entries[at].Offset));
        var row = Decode(ref reader);
        fields = new(row.Fields);
        ClearRow(sizeof(long) + row.Shared + row.Suffix.Length);
        KeyFile.WriteRowNumber(_row.GetSpan(sizeof(long)), row.Number);
        _row.Advance(sizeof(long));
        _row.Raw(GetFirstKey(chunk)[..row.Shared]);
        _row.Raw(row.Suffix);
        return _row.WrittenSpan;
    }

    public void Dispose()
    {
        foreach (var chunk in _chunks.Where(chunk => chunk.Array!.Length == ChunkBytes)) ArrayPool<byte>.Shared.Return(chunk.Array!);
        if (_entries is not null) ArrayPool<Entry>.Shared.Return(_entries);
        _chunks.Clear();
        _entries = null;
        Count = 0;
        Take(-_countedBytes);
    }

    private static ReadOnlySpan<byte> GetFirstKey(ReadOnlySpan<byte> chunk)
    {
        var reader = new RowReader(chunk);
        return Decode(ref reader).Suffix;
    }

    private static StoredRow Decode(scoped ref RowReader reader) =>
        new() { Number = reader.Number(), Shared = (int)reader.Number(), Suffix = reader.Bytes(), Fields = reader.Bytes() };

    private void Encode(long number, ReadOnlySpan<byte> key, int shared, ReadOnlySpan<byte> fields)
    {
        ClearRow(RowBytes + key.Length + fields.Length);
        _row.Number(number);
        _row.Number(shared);
        _row.Bytes(key[shared..]);
        _row.Bytes(fields);
    }

    /// <summary>Empties the buffer, and makes room for a row. It counts that memory, because a key can be very long.</summary>
    private void ClearRow(int sizeBytes)
    {
        _row.ResetWrittenCount();
        var capacity = _row.Capacity;
        _row.GetSpan(sizeBytes);
        if (_row.Capacity > capacity) Take(_row.Capacity - capacity);
    }

    private void AddChunk(int minBytes)
    {
        var array = minBytes <= ChunkBytes ? ArrayPool<byte>.Shared.Rent(ChunkBytes) : new byte[minBytes];
        _chunks.Add(new(array, 0, 0));
        Take(array.Length);
    }

    private void Take(long bytes)
    {
        _countedBytes += bytes;
        store.AddUpkeepMemory(bytes);
    }

    private ref struct StoredRow
    {
        public long Number;
        public int Shared;
        public ReadOnlySpan<byte> Suffix;
        public ReadOnlySpan<byte> Fields;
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
