using System.Buffers;
using System.Buffers.Binary;
using ActorQuorum.Core;

namespace ActorQuorum.Durability.Tables;

/// <summary>Builds a <see cref="Table"/> (the B-tree inside an SSTable) bottom-up from sorted rows.</summary>
/// <remarks>
/// Each instance writes one level of the tree. When its block is full, it writes the block, and adds a row with the block's lower bound,
/// address and Bloom filter to the writer of the level above. Only the current block is kept in memory, because a key can be as long as a
/// whole request.
/// </remarks>
internal sealed class TableWriter(BlockWriter output, bool hasFilter = false, byte level = 0)
{
    /// <summary>The offset of each row after the first, relative to the end of the first row.</summary>
    private readonly List<ushort> _rowOffsets = [];
    private readonly List<uint> _hashes = [];
    private ArrayBufferWriter<byte> _rows = new();
    private TableWriter? _parent;
    private int _firstRowEnd;
    private int _lastRowStart;

    // The lower bound of the current block: a prefix of its first key, and a revision.
    private int _boundLength;
    private long _boundRevision;

    private bool IsEmpty => _rows.WrittenCount == 0;

    /// <summary>The key of the block's first row. It follows a single zero byte, because the first row has no shared prefix.</summary>
    private ReadOnlySpan<byte> FirstKey => new RowReader(_rows.WrittenSpan[1..]).Bytes();

    /// <summary>Begins a row, and returns the buffer for its fields.</summary>
    public ArrayBufferWriter<byte> Add(ReadOnlySpan<byte> key, long revision = 0)
    {
        if (IsEmpty) return AddFirst(key, revision, sharedWithLast: 0);
        var shared = key.CommonPrefixLength(FirstKey);
        if (_rowOffsets.Count == 0) _firstRowEnd = _rows.WrittenCount;
        if (!IsFull(key.Length - shared))
        {
            _rowOffsets.Add((ushort)(_rows.WrittenCount - _firstRowEnd));
            return AddRow(key, shared, revision);
        }

        var sharedWithLast = CompareWithLast(key);
        AddToParent(WriteBlock());
        return AddFirst(key, revision, sharedWithLast);
    }

    /// <summary>Writes the remaining blocks, and returns the root.</summary>
    public BlockAddress Complete()
    {
        if (IsEmpty) return default;
        var last = WriteBlock();
        if (_parent is not null) AddToParent(last);
        _rows = new();
        return _parent?.Complete() ?? last;
    }

    /// <summary>
    /// Returns whether the block should end before the next row, which happens in two cases. First, the rows after the first have reached
    /// the block size; the first row is not counted, so that a branch holds at least two rows however long they are. Second, this is a
    /// leaf, and both its first row and the next row's key are as large as a block.
    /// </summary>
    private bool IsFull(int addedBytes) =>
        _rows.WrittenCount - _firstRowEnd >= output.BlockBytes || (level == 0 && Math.Min(addedBytes, _firstRowEnd) >= output.BlockBytes);

    /// <summary>Returns the length of the prefix that a key shares with the previous row's key, and checks their order.</summary>
    private int CompareWithLast(ReadOnlySpan<byte> key)
    {
        var row = new RowReader(_rows.WrittenSpan[_lastRowStart..]);
        var prefix = FirstKey[..(int)row.Number()];
        var shared = key.CommonPrefixLength(prefix);
        if (shared < prefix.Length)
        {
            Invariant.Check(key[shared..].SequenceCompareTo(prefix[shared..]) > 0, "a table got its rows out of order");
            return shared;
        }

        var suffix = row.Bytes();
        Invariant.Check(key[shared..].SequenceCompareTo(suffix) >= 0, "a table got its rows out of order");
        return shared + key[shared..].CommonPrefixLength(suffix);
    }

    /// <summary>Begins a block. A leaf's lower bound is shortened to the shortest key that separates it from the previous leaf.</summary>
    private ArrayBufferWriter<byte> AddFirst(ReadOnlySpan<byte> key, long revision, int sharedWithLast)
    {
        var isShortened = level == 0 && sharedWithLast < key.Length;
        _boundLength = isShortened ? sharedWithLast + 1 : key.Length;
        _boundRevision = isShortened ? Table.BeforeAll : revision;
        return AddRow(key, shared: 0, revision);
    }

    private ArrayBufferWriter<byte> AddRow(ReadOnlySpan<byte> key, int shared, long revision)
    {
        if (hasFilter) _hashes.Add(KeyFilter.Hash(key));
        _lastRowStart = _rows.WrittenCount;

        // Reserve space for the row's fields now, because growing the buffer after a long key would double its size.
        _rows.GetSpan(key.Length - shared + output.BlockBytes);
        _rows.Number(shared);
        _rows.Bytes(key[shared..]);
        _rows.Number(revision);
        return _rows;
    }

    private BlockAddress WriteBlock()
    {
        var length = (sizeof(ushort) * _rowOffsets.Count) + Block.TrailerBytes;
        var end = _rows.GetSpan(length)[..length];
        for (var i = 0; i < _rowOffsets.Count; i++) BinaryPrimitives.WriteUInt16LittleEndian(end[(sizeof(ushort) * i)..], _rowOffsets[i]);
        BinaryPrimitives.WriteInt32LittleEndian(end[^Block.TrailerBytes..], _rowOffsets.Count == 0 ? 0 : _firstRowEnd);
        BinaryPrimitives.WriteUInt16LittleEndian(end[^3..], (ushort)(_rowOffsets.Count + 1));
        end[^1] = level;
        _rows.Advance(length);
        return output.Add(_rows.WrittenSpan);
    }

    /// <summary>Adds the block that was just written to the level above, and resets this writer for the next block.</summary>
    private void AddToParent(BlockAddress child)
    {
        _parent ??= new(output, hasFilter: false, (byte)(level + 1));
        var row = _parent.Add(FirstKey[.._boundLength], _boundRevision);
        row.Number(child.Offset);
        row.Number(child.Length);
        row.Checksum(child.Crc);
        row.Bytes(KeyFilter.Build(_hashes));
        _hashes.Clear();
        _rowOffsets.Clear();
        _rows.ResetWrittenCount();
    }
}
