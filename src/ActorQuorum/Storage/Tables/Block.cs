using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using ActorQuorum.Etcd;

namespace ActorQuorum.Durability.Tables;

/// <summary>
/// The location and checksum of a block in an SSTable. The checksum is stored in the parent block, so a misplaced block is detected as
/// corrupt.
/// </summary>
internal readonly record struct BlockAddress(long Offset, int Length, uint Crc)
{
    public static BlockAddress Read(ref RowReader row) => new(row.Number(), (int)row.Number(), row.Checksum());
}

/// <summary>A view of one verified node of a <see cref="Table"/>, the on-disk B-tree inside an SSTable.</summary>
/// <remarks>
/// A block holds its rows, then a two-byte offset for each row but the first (relative to the first row's end), and a trailer. Rows are
/// ordered by ascending key, and then by descending revision. A row consists of the length of the prefix that its key shares with the
/// block's first key, the rest of the key, the revision and other fields. Any row can therefore be decoded without those before it.
/// </remarks>
internal readonly ref struct Block
{
    /// <summary>
    /// The size of the trailer: the end offset of the first row (4 bytes), the number of rows (2) and the tree level (1), which is 0 for a
    /// leaf.
    /// </summary>
    public const int TrailerBytes = 7;

    private readonly ReadOnlySpan<byte> _bytes;
    private readonly ReadOnlySpan<byte> _firstKey;
    private readonly ReadOnlySpan<byte> _starts;
    private readonly int _firstEnd;

    public Block(ReadOnlySpan<byte> bytes)
    {
        _bytes = bytes;
        _firstEnd = BinaryPrimitives.ReadInt32LittleEndian(bytes[^TrailerBytes..]);
        Count = BinaryPrimitives.ReadUInt16LittleEndian(bytes[^3..]);
        _starts = bytes[^(TrailerBytes + (sizeof(ushort) * (Count - 1)))..];
        _firstKey = new RowReader(bytes[1..]).Bytes();
    }

    public int Count { get; }

    public bool IsLeaf => _bytes[^1] == 0;

    /// <summary>Returns the number of rows that sort before the given key and revision, by binary search.</summary>
    public int CountBefore(ReadOnlySpan<byte> key, long revision)
    {
        var common = key.CommonPrefixLength(_firstKey);
        if (common < _firstKey.Length && (common == key.Length || key[common] < _firstKey[common])) return 0;
        var low = 0;
        var high = Count;
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            var row = OpenRow(middle);
            var shared = (int)row.Number();

            // Here the searched key is not smaller than the first key, and matches its first "common" bytes. A row that matches more bytes
            // of the first key is therefore smaller than the searched key, and needs no comparison.
            var order = shared > common ? -1 : row.Bytes().SequenceCompareTo(key[shared..]);
            if (order < 0 || (order == 0 && row.Number() > revision)) low = middle + 1;
            else high = middle;
        }

        return low;
    }

    public Row GetRow(int at)
    {
        var row = OpenRow(at);
        return new() { Prefix = _firstKey[..(int)row.Number()], Suffix = row.Bytes(), Revision = row.Number(), Fields = row };
    }

    public BlockAddress GetChild(int at)
    {
        var fields = GetRow(at).Fields;
        return BlockAddress.Read(ref fields);
    }

    private RowReader OpenRow(int at) =>
        new(at == 0 ? _bytes : _bytes[(_firstEnd + BinaryPrimitives.ReadUInt16LittleEndian(_starts[(sizeof(ushort) * (at - 1))..]))..]);
}

/// <summary>One row of a <see cref="Block"/>: its key, its revision, and a reader for its other fields.</summary>
internal ref struct Row
{
    /// <summary>
    /// The part of the key that is shared with the block's first key. The full key is this prefix followed by <see cref="Suffix"/>.
    /// </summary>
    public ReadOnlySpan<byte> Prefix;
    public ReadOnlySpan<byte> Suffix;
    public long Revision;
    public RowReader Fields;

    public readonly byte[] CopyKey() => [.. Prefix, .. Suffix];

    public readonly bool HasKey(ReadOnlySpan<byte> key) => key.StartsWith(Prefix) && key[Prefix.Length..].SequenceEqual(Suffix);
}

/// <summary>
/// Decodes the fields that <see cref="RowWriter"/> has written: varints, zigzag-encoded signed numbers, checksums and length-prefixed
/// bytes.
/// </summary>
internal ref struct RowReader(ReadOnlySpan<byte> bytes)
{
    private readonly ReadOnlySpan<byte> _bytes = bytes;
    private int _at;

    public readonly int Position => _at;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public long Number() => (long)Varint.Read(_bytes, ref _at);

    public long Signed()
    {
        var number = Number();
        return (number >>> 1) ^ -(number & 1);
    }

    public uint Checksum() => BinaryPrimitives.ReadUInt32LittleEndian(Take(sizeof(uint)));

    public ReadOnlySpan<byte> Bytes() => Take((int)Number());

    private ReadOnlySpan<byte> Take(int length)
    {
        var taken = _bytes.Slice(_at, length);
        _at += length;
        return taken;
    }
}

/// <summary>Encodes the fields of a row, for <see cref="RowReader"/> to decode.</summary>
internal static class RowWriter
{
    public static void Number(this ArrayBufferWriter<byte> row, long number) =>
        row.Advance(Varint.Write(row.GetSpan(Varint.MaxBytes), 0, (ulong)number));

    public static void Signed(this ArrayBufferWriter<byte> row, long number) => row.Number((number << 1) ^ (number >> 63));

    public static void Checksum(this ArrayBufferWriter<byte> row, uint crc)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(row.GetSpan(sizeof(uint)), crc);
        row.Advance(sizeof(uint));
    }

    public static void Bytes(this ArrayBufferWriter<byte> row, ReadOnlySpan<byte> bytes)
    {
        row.Number(bytes.Length);
        row.Raw(bytes);
    }

    public static void Raw(this ArrayBufferWriter<byte> row, ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(row.GetSpan(bytes.Length));
        row.Advance(bytes.Length);
    }
}
