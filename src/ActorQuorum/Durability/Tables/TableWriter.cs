using System.Buffers;
using System.Buffers.Binary;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Tables;

/// <summary>Writes one level of a <see cref="Table"/> from sorted rows, and starts the level above it when a block is full.</summary>
internal sealed class TableWriter(BlockWriter output, bool hasFilter = false, byte level = 0)
{
    private readonly ArrayBufferWriter<byte> _rows = new();
    private readonly List<ushort> _starts = [];
    private readonly List<uint> _hashes = [];
    private readonly ArrayBufferWriter<byte> _lastKey = new();
    private TableWriter? _parent;
    private byte[]? _firstKey;
    private (byte[] Key, long Revision) _bound;
    private int _firstEnd;

    /// <summary>Begins a row, and returns the buffer for its fields.</summary>
    public ArrayBufferWriter<byte> Add(ReadOnlySpan<byte> key, long revision = 0)
    {
        // The first row does not count, so that a block has two rows however long they are.
        if (_starts.Count > 0 && _rows.WrittenCount - _firstEnd >= output.BlockBytes) AddToParent(WriteBlock());
        var shared = key.CommonPrefixLength(_firstKey);
        if (_starts.Count == 0) _firstEnd = _rows.WrittenCount;
        if (_firstKey is null) _bound = FindBound(_firstKey = key.ToArray(), revision);
        else _starts.Add((ushort)(_rows.WrittenCount - _firstEnd));
        if (hasFilter) _hashes.Add(KeyFilter.Hash(key));
        _lastKey.ResetWrittenCount();
        _lastKey.Raw(key);
        _rows.Number(shared);
        _rows.Bytes(key[shared..]);
        _rows.Number(revision);
        return _rows;
    }

    /// <summary>Writes the remaining blocks, and returns the root.</summary>
    public BlockAddress Complete()
    {
        if (_firstKey is null) return default;
        var last = WriteBlock();
        if (_parent is null) return last;
        AddToParent(last);
        return _parent.Complete();
    }

    /// <summary>A leaf's bound is the shortest key that separates it from the previous leaf.</summary>
    private (byte[] Key, long Revision) FindBound(byte[] key, long revision) =>
        level == 0 && key.AsSpan().CommonPrefixLength(_lastKey.WrittenSpan) is var common && common < key.Length
            ? (key[..(common + 1)], Table.BeforeAll)
            : (key, revision);

    private BlockAddress WriteBlock()
    {
        var length = (sizeof(ushort) * _starts.Count) + Block.TrailerBytes;
        var end = _rows.GetSpan(length)[..length];
        for (var i = 0; i < _starts.Count; i++) BinaryPrimitives.WriteUInt16LittleEndian(end[(sizeof(ushort) * i)..], _starts[i]);
        BinaryPrimitives.WriteInt32LittleEndian(end[^Block.TrailerBytes..], _firstEnd);
        BinaryPrimitives.WriteUInt16LittleEndian(end[^3..], (ushort)(_starts.Count + 1));
        end[^1] = level;
        _rows.Advance(length);
        var address = output.Add(_rows.WrittenSpan);
        _rows.ResetWrittenCount();
        _starts.Clear();
        _firstKey = null;
        return address;
    }

    private void AddToParent(BlockAddress child)
    {
        var row = (_parent ??= new(output, hasFilter: false, (byte)(level + 1))).Add(_bound.Key, _bound.Revision);
        row.Number(child.Offset);
        row.Number(child.Length);
        row.Checksum(child.Crc);
        row.Bytes(KeyFilter.Build(_hashes));
        _hashes.Clear();
    }
}

/// <summary>Appends the blocks of several tables to a new index file. It throws <see cref="DiskFullException"/> at the reserve.</summary>
internal sealed class BlockWriter(ValueStore store)
{
    private const int BlocksPerWrite = 24;

    private readonly ArrayBufferWriter<byte> _buffer = new();
    private long _flushedBytes;

    public ValueFile File { get; } = store.Files.Create(isIndex: true);

    public int BlockBytes { get; } = store.Options.BlockBytes;

    /// <summary>The checksum of the whole file, after <see cref="Complete"/>.</summary>
    public uint Crc { get; private set; }

    public BlockAddress Add(ReadOnlySpan<byte> block)
    {
        var address = new BlockAddress(File.SizeBytes + _buffer.WrittenCount, block.Length, Crc32C.Append(0, block));
        _buffer.Raw(block);
        if (_buffer.WrittenCount >= BlocksPerWrite * BlockBytes) Write();
        return address;
    }

    /// <summary>Makes the file durable and readable.</summary>
    public void Complete()
    {
        Write();
        File.Writing!.Flush();
        File.EndWriting();
        store.Files.AssignCacheRange(File, File.SizeBytes);
    }

    private void Write()
    {
        store.RequireRoom(_buffer.WrittenCount);
        File.Writing!.Append(_buffer.WrittenSpan);
        File.SizeBytes += _buffer.WrittenCount;
        Crc = Crc32C.Append(Crc, _buffer.WrittenSpan);
        _buffer.ResetWrittenCount();
        if (File.SizeBytes - _flushedBytes < ValueWriter.FlushBytes) return;
        _flushedBytes = File.SizeBytes;
        File.Writing.Flush();
    }
}
