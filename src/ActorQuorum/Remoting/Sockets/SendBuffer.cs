using System.Buffers;
using System.Buffers.Binary;
using Google.Protobuf;

namespace ActorQuorum.Remoting.Sockets;

/// <summary>Buffers outgoing frames in pooled memory.</summary>
internal sealed class SendBuffer
{
    private const int InitialBytes = 16 << 10;
    private const int MaxRetainedBytes = 128 << 10;

    private byte[] _bytes = [];

    public int Count { get; private set; }

    public int Frames { get; private set; }

    public ReadOnlyMemory<byte> Written => _bytes.AsMemory(0, Count);

    public void Append(ByteString payload)
    {
        var frameBytes = FrameBuffer.PrefixBytes + payload.Length;
        if (_bytes.Length - Count < frameBytes) Grow(Count + frameBytes);
        BinaryPrimitives.WriteUInt32LittleEndian(_bytes.AsSpan(Count), (uint)payload.Length);
        payload.Span.CopyTo(_bytes.AsSpan(Count + FrameBuffer.PrefixBytes));
        Count += frameBytes;
        Frames++;
    }

    /// <summary>Removes the bytes, and returns the memory to the pool if the buffer is large.</summary>
    public void Clear()
    {
        (Count, Frames) = (0, 0);
        if (_bytes.Length > MaxRetainedBytes) Release();
    }

    public void Release()
    {
        (Count, Frames) = (0, 0);
        if (_bytes.Length > 0) ArrayPool<byte>.Shared.Return(_bytes);
        _bytes = [];
    }

    private void Grow(int size)
    {
        var larger = ArrayPool<byte>.Shared.Rent(Math.Max(InitialBytes, Math.Max(size, (int)Math.Min(2L * Count, Array.MaxLength))));
        _bytes.AsSpan(0, Count).CopyTo(larger);
        if (_bytes.Length > 0) ArrayPool<byte>.Shared.Return(_bytes);
        _bytes = larger;
    }
}
