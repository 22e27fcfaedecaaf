using System.Buffers;
using System.Buffers.Binary;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Lanes;

namespace ActorQuorum.Remoting.Sockets;

/// <summary>Buffers outgoing frames in pooled slices. A single growing array would need up to three times their size.</summary>
internal sealed class SendBuffer
{
    /// <summary>The maximum size of one write.</summary>
    private const int SliceBytes = 128 << 10;

    private readonly List<byte[]> _slices = [];

    public int Count { get; private set; }

    public int Frames { get; private set; }

    public int Slices => (Count + SliceBytes - 1) / SliceBytes;

    public ReadOnlyMemory<byte> GetSlice(int number) => _slices[number].AsMemory(0, Math.Min(SliceBytes, Count - (number * SliceBytes)));

    public void AppendFrame(ReadOnlySpan<byte> payload)
    {
        BeginFrame(payload.Length);
        Append(payload);
    }

    public void AppendFrame(in RemoteFrame frame)
    {
        var sizeBytes = frame.SizeBytes;
        BeginFrame(sizeBytes);
        var room = GetRoom();
        if (sizeBytes <= room.Length)
        {
            frame.WriteTo(room[..sizeBytes]);
            Count += sizeBytes;
            return;
        }

        var whole = BufferPool.Rent(sizeBytes);
        frame.WriteTo(whole.AsSpan(0, sizeBytes));
        Append(whole.AsSpan(0, sizeBytes));
        BufferPool.Return(whole);
    }

    /// <summary>Removes the bytes, and returns all slices but the first to the pool.</summary>
    public void Clear() => Clear(keptSlices: 1);

    public void Release() => Clear(keptSlices: 0);

    private void Clear(int keptSlices)
    {
        (Count, Frames) = (0, 0);
        for (var last = _slices.Count - 1; last >= keptSlices; last--)
        {
            ArrayPool<byte>.Shared.Return(_slices[last]);
            _slices.RemoveAt(last);
        }
    }

    private void BeginFrame(int sizeBytes)
    {
        Span<byte> prefix = stackalloc byte[FrameBuffer.PrefixBytes];
        BinaryPrimitives.WriteUInt32LittleEndian(prefix, (uint)sizeBytes);
        Append(prefix);
        Frames++;
    }

    /// <summary>Returns the free part of the current slice. It is never empty.</summary>
    private Span<byte> GetRoom()
    {
        var (number, offset) = Math.DivRem(Count, SliceBytes);
        if (number == _slices.Count) _slices.Add(ArrayPool<byte>.Shared.Rent(SliceBytes));
        return _slices[number].AsSpan(offset..SliceBytes);
    }

    private void Append(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            var room = GetRoom();
            var length = Math.Min(bytes.Length, room.Length);
            bytes[..length].CopyTo(room);
            bytes = bytes[length..];
            Count += length;
        }
    }
}
