using System.Buffers;
using System.Buffers.Binary;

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
        Span<byte> prefix = stackalloc byte[FrameBuffer.PrefixBytes];
        BinaryPrimitives.WriteUInt32LittleEndian(prefix, (uint)payload.Length);
        Append(prefix);
        Append(payload);
        Frames++;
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

    private void Append(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            var (number, offset) = Math.DivRem(Count, SliceBytes);
            if (number == _slices.Count) _slices.Add(ArrayPool<byte>.Shared.Rent(SliceBytes));
            var length = Math.Min(bytes.Length, SliceBytes - offset);
            bytes[..length].CopyTo(_slices[number].AsSpan(offset));
            bytes = bytes[length..];
            Count += length;
        }
    }
}
