using System.Buffers.Binary;

namespace ActorQuorum.Cli.Bench;

/// <summary>The frame types of HTTP/2 (RFC 9113 §6).</summary>
internal enum FrameKind
{
    Data = 0,

    Headers = 1,

    ResetStream = 3,

    Settings = 4,

    Ping = 6,

    GoAway = 7,

    WindowUpdate = 8,

    Continuation = 9,
}

/// <summary>
/// A reusable buffer in which the benchmark's minimal HTTP/2 client collects outgoing frames, so that it can send many frames with one
/// socket write.
/// </summary>
internal sealed class FrameBuffer
{
    public const int HeaderBytes = 9;

    private byte[] _bytes = new byte[64 << 10];
    private int _length;

    public bool IsEmpty => _length == 0;

    public ReadOnlyMemory<byte> Written => _bytes.AsMemory(0, _length);

    public void Clear() => _length = 0;

    public void WriteRaw(ReadOnlySpan<byte> bytes) => bytes.CopyTo(Reserve(bytes.Length));

    /// <summary>Writes a frame header. Returns the space for the payload.</summary>
    public Span<byte> WriteFrame(FrameKind kind, byte flags, int stream, int payloadBytes)
    {
        // The header is a 3-byte length, the type, the flags and a 4-byte stream ID (RFC 9113 §4.1).
        var frame = Reserve(HeaderBytes + payloadBytes);
        BinaryPrimitives.WriteInt32BigEndian(frame, payloadBytes << 8);
        frame[3] = (byte)kind;
        frame[4] = flags;
        BinaryPrimitives.WriteInt32BigEndian(frame[5..], stream);
        return frame[HeaderBytes..];
    }

    private Span<byte> Reserve(int count)
    {
        if (_bytes.Length - _length < count) Array.Resize(ref _bytes, Math.Max(_bytes.Length * 2, _length + count));
        _length += count;
        return _bytes.AsSpan(_length - count, count);
    }
}
