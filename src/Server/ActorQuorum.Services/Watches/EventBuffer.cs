using System.Buffers;
using System.Numerics;
using ActorQuorum.Platform;

namespace ActorQuorum.Server.Watches;

/// <summary>
/// A growable buffer for the encoded watch events of an <see cref="EncodedBatch"/>. It consists of pooled segments, each of which is
/// charged to a memory budget.
/// </summary>
internal sealed class EventBuffer(MemoryBudget memory) : IBufferWriter<byte>, IDisposable
{
    private const int FirstSegmentBytes = 4 << 10;
    private const int SegmentBytes = 64 << 10;

    private readonly List<ArraySegment<byte>> _segments = [];
    private long _reservedBytes;

    public IReadOnlyList<ArraySegment<byte>> Segments => _segments;

    public long Length { get; private set; }

    public void Advance(int count)
    {
        var last = _segments[^1];
        _segments[^1] = new(last.Array!, 0, last.Count + count);
        Length += count;
    }

    /// <exception cref="InsufficientMemoryException">The budget is exhausted.</exception>
    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        sizeHint = Math.Max(1, sizeHint);
        if (_segments.Count == 0 || _segments[^1].Array!.Length - _segments[^1].Count < sizeHint) AddSegment(sizeHint);
        return _segments[^1].Array.AsMemory(_segments[^1].Count);
    }

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public void Dispose()
    {
        foreach (var segment in _segments) BufferPool.Return(segment.Array!);
        _segments.Clear();
        memory.Return(_reservedBytes);
        _reservedBytes = 0;
    }

    private void AddSegment(int minBytes)
    {
        // The pool rounds up to a power of two.
        var sizeBytes = (int)BitOperations.RoundUpToPowerOf2((uint)Math.Max(minBytes, Length == 0 ? FirstSegmentBytes : SegmentBytes));
        if (!memory.TryReserveOptional(sizeBytes)) throw new InsufficientMemoryException();
        _reservedBytes += sizeBytes;
        _segments.Add(new(BufferPool.Rent(sizeBytes), 0, 0));
    }
}
