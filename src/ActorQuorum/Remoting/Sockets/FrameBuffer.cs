using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;
using ActorQuorum.Platform;

namespace ActorQuorum.Remoting.Sockets;

/// <summary>
/// Reads frames from a stream. A frame is a four-byte little-endian length followed by the payload. One read can yield many frames.
/// </summary>
internal sealed class FrameBuffer(Stream stream) : IDisposable
{
    public const int PrefixBytes = sizeof(uint);

    private const int InitialBytes = 64 << 10;

    // The first frame is Akka's handshake, which contains only an address and a uid.
    private const int FirstFrameLimitBytes = 4 << 10;

    /// <summary>A grown buffer up to this size is kept for <c>MaxOversizedReads</c> reads, because more large frames are likely.</summary>
    private const int MaxKeptBytes = 1 << 20;
    private const int MaxOversizedReads = 32;

    private byte[] _buffer = [];
    private int _oversizedReads;
    private int _start;
    private int _end;

    /// <summary>Whether an incomplete frame remains after <see cref="TakeComplete"/>.</summary>
    public bool IsInsideFrame => _end > _start;

    /// <summary>The payload of the first frame, once <see cref="HasFirstFrame"/> is true. The frame stays in the buffer.</summary>
    public ReadOnlyMemory<byte> FirstFrame =>
        _buffer.AsMemory(_start + PrefixBytes, BinaryPrimitives.ReadInt32LittleEndian(_buffer.AsSpan(_start)));

    /// <summary>Whether the first frame of a connection has arrived.</summary>
    /// <exception cref="IOException">The received bytes cannot be Akka's handshake.</exception>
    public bool HasFirstFrame()
    {
        if (_end - _start < PrefixBytes) return false;
        var length = BinaryPrimitives.ReadUInt32LittleEndian(_buffer.AsSpan(_start));
        if (length is 0 or > FirstFrameLimitBytes) throw new IOException("it does not use the protocol of this cluster's members");
        return _end - _start - PrefixBytes >= length;
    }

    /// <summary>Removes and returns the complete frames that have arrived. They are valid until the next read.</summary>
    /// <param name="limitBytes">The maximum size of a payload.</param>
    /// <returns>The frames with their lengths, for <see cref="Split"/>; empty if none is complete.</returns>
    /// <exception cref="FrameSizeException">A frame exceeds the limit. No memory was allocated for it.</exception>
    public ReadOnlyMemory<byte> TakeComplete(int limitBytes)
    {
        var complete = _start;
        while (_end - complete >= PrefixBytes)
        {
            var length = BinaryPrimitives.ReadUInt32LittleEndian(_buffer.AsSpan(complete));
            if (length > limitBytes) throw new FrameSizeException(length, limitBytes);
            if (_end - complete - PrefixBytes < length) break;
            complete += PrefixBytes + (int)length;
        }

        var frames = _buffer.AsMemory(_start, complete - _start);
        _start = complete;
        return frames;
    }

    /// <summary>Removes and returns the first payload of the frames from <see cref="TakeComplete"/>.</summary>
    public static ReadOnlyMemory<byte> Split(ref ReadOnlyMemory<byte> frames)
    {
        var length = (int)BinaryPrimitives.ReadUInt32LittleEndian(frames.Span);
        var payload = frames.Slice(PrefixBytes, length);
        frames = frames[(PrefixBytes + length)..];
        return payload;
    }

    /// <summary>Returns the frame for a payload.</summary>
    public static byte[] AddPrefix(ReadOnlySpan<byte> payload)
    {
        byte[] frame = [0, 0, 0, 0, .. payload];
        BinaryPrimitives.WriteInt32LittleEndian(frame, payload.Length);
        return frame;
    }

    /// <summary>Reads more bytes. Returns false at the end of the stream.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<bool> FillAsync(CancellationToken cancellationToken = default)
    {
        PrepareBuffer();
        var count = await stream.ReadAsync(_buffer.AsMemory(_end), cancellationToken).ConfigureAwait(false);
        _end += count;
        return count > 0;
    }

    /// <summary>Like <see cref="FillAsync"/>, but blocks the calling thread instead of using the thread pool.</summary>
    public bool Fill()
    {
        PrepareBuffer();
        var count = stream.Read(_buffer, _end, _buffer.Length - _end);
        _end += count;
        return count > 0;
    }

    public void Dispose()
    {
        if (_buffer.Length > 0) BufferPool.Return(_buffer);
        _buffer = [];
        (_start, _end) = (0, 0);
    }

    /// <summary>
    /// Grows or shrinks the buffer. Its size depends on the bytes actually received, never on a length that the peer claims.
    /// </summary>
    private void PrepareBuffer()
    {
        var waiting = _end - _start;
        var size = Math.Max(InitialBytes, (int)BitOperations.RoundUpToPowerOf2((uint)waiting + (InitialBytes / 2)));
        var old = _buffer;

        // Count the consecutive reads that used at most a quarter of a buffer that is more than twice the needed size.
        _oversizedReads = old.Length > size * 2L && _end <= old.Length / 4 ? _oversizedReads + 1 : 0;
        var shrinks = old.Length > size * 2L && (old.Length > MaxKeptBytes || _oversizedReads > MaxOversizedReads);
        if (old.Length < size || shrinks) _buffer = BufferPool.Rent(size);
        if (_start > 0 || old != _buffer) old.AsSpan(_start, waiting).CopyTo(_buffer);
        (_start, _end) = (0, waiting);
        if (old != _buffer && old.Length > 0) BufferPool.Return(old);
    }
}

/// <summary>A peer announced a frame that is too large.</summary>
internal sealed class FrameSizeException(uint sizeBytes, int limitBytes)
    : IOException($"it sent a frame of {sizeBytes} bytes, but the limit is {limitBytes}");
