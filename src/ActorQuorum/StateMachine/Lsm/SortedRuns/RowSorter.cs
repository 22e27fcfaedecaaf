using System.Buffers;
using ActorQuorum.Core;
using ActorQuorum.Durability.Tables;
using ActorQuorum.Durability.Values;

namespace ActorQuorum.StateMachine.Lsm.SortedRuns;

/// <summary>
/// Re-sorts rows for <see cref="SSTableWriter"/>: it collects them in key order, and returns them ordered by a number (a revision or a
/// lease ID) and then by key. Call <see cref="Add"/> for each row, then <see cref="Sort"/>, then <see cref="ReadNext"/> for each row. To
/// save memory, each key omits the prefix that it shares with the first key of its chunk.
/// </summary>
/// <remarks>
/// The rows are packed into small pooled chunks, which are sorted individually and then merged. An object for each row would live just long
/// enough to cause full garbage collections, and one large array would stay in the pool.
/// </remarks>
/// <param name="store">Accounts for the memory.</param>
internal sealed class RowSorter(ValueStore store) : IDisposable
{
    private const int ChunkBytes = 16 << 10;

    /// <summary>A row has at least its number and three lengths.</summary>
    private const int MinRowBytes = 4;

    /// <summary>An approximate upper bound for a row's overhead, in addition to its key and its fields.</summary>
    private const int RowBytes = 28;

    private readonly List<Chunk> _chunks = [];
    private readonly ArrayBufferWriter<byte> _row = new();

    /// <summary>The chunks with unread rows. Rows with equal numbers keep the order in which they arrived.</summary>
    private PriorityQueue<int, (long Number, int Chunk)>? _unread;
    private long _countedBytes;

    public int Count { get; private set; }

    /// <summary>The size of the rows without prefix compression, which is roughly an upper bound both in memory and in the file.</summary>
    public long SizeBytes { get; private set; }

    public void Add(long number, ReadOnlySpan<byte> key, ReadOnlySpan<byte> fields)
    {
        Invariant.Check(_unread is null, "a row was added after the sorting");
        var chunk = _chunks.Count > 0 ? _chunks[^1] : null;
        if (chunk is not null) Encode(number, key, key.CommonPrefixLength(chunk.FirstKey), fields);
        if (chunk is null || chunk.End + _row.WrittenCount > chunk.Bytes.Length)
        {
            Encode(number, key, shared: key.Length, fields);
            chunk = AddChunk(key, _row.WrittenCount);
        }

        _row.WrittenSpan.CopyTo(chunk.Bytes.AsSpan(chunk.End));
        chunk.End += _row.WrittenCount;
        Count++;
        SizeBytes += RowBytes + key.Length + fields.Length;
    }

    /// <summary>Sorts the rows for <see cref="ReadNext"/>, and returns the lowest number.</summary>
    public long Sort()
    {
        _unread = new(_chunks.Count);
        for (var at = 0; at < _chunks.Count; at++)
        {
            SortRows(_chunks[at].Unread);
            Enqueue(at);
        }

        return _unread.TryPeek(out _, out var lowest) ? lowest.Number : long.MaxValue;
    }

    /// <summary>Returns the next row's number followed by its key, as a table stores them. It is valid until the next call.</summary>
    public ReadOnlySpan<byte> ReadNext(out RowReader fields)
    {
        var at = _unread!.Dequeue();
        var chunk = _chunks[at];
        var reader = new RowReader(chunk.Unread);
        var row = Decode(ref reader);
        chunk.Next += reader.Position;
        Enqueue(at);

        fields = new(row.Fields);
        ClearRow(sizeof(long) + row.Shared + row.Suffix.Length);
        SSTable.WriteRowNumber(_row.GetSpan(sizeof(long)), row.Number);
        _row.Advance(sizeof(long));
        _row.Raw(chunk.FirstKey[..row.Shared]);
        _row.Raw(row.Suffix);
        return _row.WrittenSpan;
    }

    public void Dispose()
    {
        foreach (var chunk in _chunks.Where(chunk => chunk.Bytes.Length == ChunkBytes)) ArrayPool<byte>.Shared.Return(chunk.Bytes);
        _chunks.Clear();
        _unread = null;
        Count = 0;
        AccountMemory(-_countedBytes);
    }

    private static void SortRows(Span<byte> rows)
    {
        var positions = ArrayPool<RowPosition>.Shared.Rent(ChunkBytes / MinRowBytes);
        var copy = ArrayPool<byte>.Shared.Rent(ChunkBytes);
        rows.CopyTo(copy);
        var count = 0;
        var reader = new RowReader(copy);
        while (reader.Position < rows.Length)
        {
            var start = reader.Position;
            var number = Decode(ref reader).Number;
            positions[count++] = new(number, start, reader.Position - start);
        }

        positions.AsSpan(0, count).Sort();
        foreach (var position in positions.AsSpan(0, count))
        {
            copy.AsSpan(position.Start, position.Length).CopyTo(rows);
            rows = rows[position.Length..];
        }

        ArrayPool<byte>.Shared.Return(copy);
        ArrayPool<RowPosition>.Shared.Return(positions);
    }

    private static StoredRow Decode(scoped ref RowReader reader) =>
        new() { Number = reader.Number(), Shared = (int)reader.Number(), Suffix = reader.Bytes(), Fields = reader.Bytes() };

    private void Enqueue(int at)
    {
        var rows = _chunks[at].Unread;
        if (!rows.IsEmpty) _unread!.Enqueue(at, (new RowReader(rows).Number(), at));
    }

    private void Encode(long number, ReadOnlySpan<byte> key, int shared, ReadOnlySpan<byte> fields)
    {
        ClearRow(RowBytes + key.Length - shared + fields.Length);
        _row.Number(number);
        _row.Number(shared);
        _row.Bytes(key[shared..]);
        _row.Bytes(fields);
    }

    /// <summary>Empties the row buffer and grows it if necessary. The growth is accounted for, because a key can be very long.</summary>
    private void ClearRow(int sizeBytes)
    {
        _row.ResetWrittenCount();
        var capacity = _row.Capacity;
        _row.GetSpan(sizeBytes);
        if (_row.Capacity > capacity) AccountMemory(_row.Capacity - capacity);
    }

    /// <summary>Starts a chunk. For a very long key, the chunk has space for only one row.</summary>
    private Chunk AddChunk(ReadOnlySpan<byte> key, int rowBytes)
    {
        var minBytes = key.Length + rowBytes;
        var bytes = minBytes <= ChunkBytes ? ArrayPool<byte>.Shared.Rent(ChunkBytes) : new byte[minBytes];
        key.CopyTo(bytes);
        AccountMemory(bytes.Length);
        _chunks.Add(new(bytes, key.Length));
        return _chunks[^1];
    }

    private void AccountMemory(long bytes)
    {
        _countedBytes += bytes;
        store.AddMaintenanceMemory(bytes);
    }

    /// <summary>A key, followed by rows.</summary>
    private sealed class Chunk(byte[] bytes, int keyBytes)
    {
        private readonly int _keyBytes = keyBytes;

        public byte[] Bytes => bytes;

        public int Next { get; set; } = keyBytes;

        public int End { get; set; } = keyBytes;

        public ReadOnlySpan<byte> FirstKey => bytes.AsSpan(0, _keyBytes);

        public Span<byte> Unread => bytes.AsSpan(Next, End - Next);
    }

    private ref struct StoredRow
    {
        public long Number;
        public int Shared;
        public ReadOnlySpan<byte> Suffix;
        public ReadOnlySpan<byte> Fields;
    }

    private readonly record struct RowPosition(long Number, int Start, int Length) : IComparable<RowPosition>
    {
        public int CompareTo(RowPosition other) => Number != other.Number ? Number.CompareTo(other.Number) : Start - other.Start;
    }
}
