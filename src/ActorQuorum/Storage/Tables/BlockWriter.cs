using System.Buffers;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Tables;

/// <summary>
/// Buffers and appends blocks to a new SSTable file, which can hold several tables that each have a <see cref="TableWriter"/>. It throws
/// <see cref="DiskFullException"/> rather than use the disk's reserved space.
/// </summary>
/// <param name="store">The store in which the file is created.</param>
/// <param name="keptFreeBytes">The disk space to leave free, in addition to the store's configured reserve.</param>
internal sealed class BlockWriter(ValueStore store, long keptFreeBytes)
{
    private const int BlocksPerWrite = 24;

    private readonly ArrayBufferWriter<byte> _buffer = new();

    public ValueFile File { get; } = store.Files.Create(isIndex: true);

    public int BlockBytes { get; } = store.Options.BlockBytes;

    public long SizeBytes => File.SizeBytes + _buffer.WrittenCount;

    public int LargestBlockBytes { get; private set; }

    /// <summary>The checksum of all bytes so far.</summary>
    public uint Crc { get; private set; }

    private int WriteBytes => BlocksPerWrite * BlockBytes;

    public BlockAddress Add(ReadOnlySpan<byte> block)
    {
        var address = new BlockAddress(SizeBytes, block.Length, Crc32C.Append(0, block));
        LargestBlockBytes = Math.Max(LargestBlockBytes, block.Length);
        AddRaw(block);
        return address;
    }

    /// <summary>Adds bytes that belong to no table.</summary>
    public void AddRaw(ReadOnlySpan<byte> bytes)
    {
        Crc = Crc32C.Append(Crc, bytes);
        if (_buffer.WrittenCount + bytes.Length > WriteBytes) WriteBuffer();
        if (bytes.Length > WriteBytes) Write(bytes);
        else _buffer.Raw(bytes);
    }

    /// <summary>Makes the file durable and readable.</summary>
    public void Complete()
    {
        WriteBuffer();
        File.Flush();
        File.EndWriting();
        store.Files.AssignCacheRange(File, File.SizeBytes);
    }

    private void WriteBuffer()
    {
        if (_buffer.WrittenCount > 0) Write(_buffer.WrittenSpan);
        _buffer.ResetWrittenCount();
    }

    private void Write(ReadOnlySpan<byte> bytes)
    {
        store.RequireFreeSpace(bytes.Length + keptFreeBytes);
        File.Append(bytes);
    }
}
