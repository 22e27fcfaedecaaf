using System.Buffers;
using System.Buffers.Binary;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Encodings;
using ActorQuorum.Remoting.Lanes;

namespace ActorQuorum.Remoting.Sockets;

/// <summary>
/// Buffers a connection's outgoing frames as a list of slices, each of which is sent with one write. A slice is part of a pooled array, or
/// refers to a large payload without copying it (<see cref="SharedPayload"/>). A single growing array would need up to three times the size
/// of the frames.
/// </summary>
internal sealed class SendBuffer
{
    /// <summary>The maximum size of one write.</summary>
    private const int SliceBytes = 128 << 10;

    private readonly List<byte[]> _arrays = [];
    private readonly List<ReadOnlyMemory<byte>> _slices = [];
    private readonly List<SharedPayload> _shared = [];

    // The slice that is being filled, in the last array.
    private int _start;
    private int _end;

    public int SizeBytes { get; private set; }

    public int Frames { get; private set; }

    public int Slices => _slices.Count + (_end > _start ? 1 : 0);

    private ReadOnlyMemory<byte> OpenSlice => _arrays[^1].AsMemory(_start.._end);

    public ReadOnlyMemory<byte> GetSlice(int number) => number < _slices.Count ? _slices[number] : OpenSlice;

    public void AppendFrame(ReadOnlySpan<byte> payload)
    {
        BeginFrame(payload.Length);
        Append(payload);
    }

    public void AppendFrame(in RemoteFrame frame)
    {
        var sizeBytes = frame.SizeBytes;
        BeginFrame(sizeBytes);
        var free = GetFreeSpan();
        if (sizeBytes <= free.Length) _end += frame.WriteTo(free);
        else AppendInParts(frame);
    }

    /// <summary>Removes the bytes, and returns all arrays but the first to the pool.</summary>
    public void Clear() => Clear(keptArrays: 1);

    public void Release() => Clear(keptArrays: 0);

    private void Clear(int keptArrays)
    {
        SizeBytes = 0;
        Frames = 0;
        _start = 0;
        _end = 0;
        _slices.Clear();
        for (var last = _arrays.Count - 1; last >= keptArrays; last--)
        {
            ArrayPool<byte>.Shared.Return(_arrays[last]);
            _arrays.RemoveAt(last);
        }
    }

    private void BeginFrame(int sizeBytes)
    {
        Span<byte> prefix = stackalloc byte[FrameBuffer.PrefixBytes];
        BinaryPrimitives.WriteUInt32LittleEndian(prefix, (uint)sizeBytes);
        Append(prefix);
        SizeBytes += prefix.Length + sizeBytes;
        Frames++;
    }

    private void AppendInParts(in RemoteFrame frame)
    {
        var encoded = BufferPool.Rent(frame.SizeBytes);
        var encodedBytes = frame.WriteTo(encoded, _shared);
        var position = 0;
        foreach (var payload in _shared)
        {
            Append(encoded.AsSpan(position..payload.Position));
            Share(payload.Bytes);
            position = payload.Position;
        }

        Append(encoded.AsSpan(position..encodedBytes));
        _shared.Clear();
        BufferPool.Return(encoded);
    }

    private void Share(ReadOnlyMemory<byte> bytes)
    {
        CloseSlice();
        while (bytes.Length >= SharedPayload.MinBytes)
        {
            var length = Math.Min(bytes.Length, SliceBytes);
            _slices.Add(bytes[..length]);
            bytes = bytes[length..];
        }

        // Copy a short remainder, so that one write sends it with the end of the frame.
        Append(bytes.Span);
    }

    private void CloseSlice()
    {
        if (_end > _start) _slices.Add(OpenSlice);
        _start = _end;
    }

    /// <summary>Returns the free part of the last array. It is never empty.</summary>
    private Span<byte> GetFreeSpan()
    {
        if (_arrays.Count == 0 || _end == SliceBytes)
        {
            CloseSlice();
            _arrays.Add(ArrayPool<byte>.Shared.Rent(SliceBytes));
            _start = 0;
            _end = 0;
        }

        return _arrays[^1].AsSpan(_end..SliceBytes);
    }

    private void Append(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            var free = GetFreeSpan();
            var length = Math.Min(bytes.Length, free.Length);
            bytes[..length].CopyTo(free);
            bytes = bytes[length..];
            _end += length;
        }
    }
}
