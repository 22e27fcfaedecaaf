using System.Buffers.Binary;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Wal;

/// <summary>
/// A sliding-window buffer over a segment file of the write-ahead log, so that recovery can scan the segment without loading all of it into
/// memory.
/// </summary>
internal sealed class SegmentWindow(IFile file, string path) : IDisposable
{
    public const int MaxLength = (int)WriteAheadLogOptions.MaxSegmentBytes + WriteAheadLogOptions.RecordHardLimitBytes;
    private const int ReadBytes = 1 << 20;

    private byte[] _bytes = [];
    private int _start;
    private int _count;

    public int Length { get; } = (int)Math.Min(file.Length, MaxLength);

    /// <summary>Returns bytes that are valid until the next call. There are fewer than requested only at the end of the segment.</summary>
    public ReadOnlySpan<byte> Read(int offset, long sizeBytes)
    {
        var count = (int)Math.Min(sizeBytes, Length - offset);
        if (offset < _start || offset + count > _start + _count) Move(offset, Math.Min(Math.Max(count, ReadBytes), Length - offset));
        return _bytes.AsSpan(offset - _start, count);
    }

    /// <inheritdoc cref="Record.TryRead"/>
    public string? TryReadRecord(int offset, uint crc, out Record record)
    {
        var length = BinaryPrimitives.TryReadUInt32LittleEndian(Read(offset, sizeof(uint)), out var stored) ? stored : 0;
        return Record.TryRead(Read(offset, Record.PrefixBytes + (long)length), 0, crc, out record);
    }

    public void Dispose() => file.Dispose();

    private void Move(int offset, int count)
    {
        if (_bytes.Length < count) _bytes = GC.AllocateUninitializedArray<byte>(count);
        (_start, _count) = (offset, file.Read(offset, _bytes.AsSpan(0, count)));
        if (_count < count) throw new IOException($"Reading {path} ended after {offset + _count} of {Length} bytes.");
    }
}
