using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;

namespace ActorQuorum.Durability.Values;

/// <summary>
/// The read cache of a <see cref="ValueStore"/>, for values and SSTable blocks, keyed by their location on disk. It allocates no object per
/// value, because cached objects would live just long enough to cause full garbage collections.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>Values are appended to a ring buffer of large blocks, and the oldest block is reused when the ring is full.</item>
/// <item>A value in the older half is appended again when it is read, which approximates LRU.</item>
/// <item>A set-associative table of slots maps each location to a <i>position</i>: an offset into the stream of all bytes ever appended,
/// which never repeats.</item>
/// <item>Reads are lock-free, as with a seqlock: a reader copies the bytes, and then checks that their position is still in the ring. Only
/// writers wait for the lock.</item>
/// </list>
/// </remarks>
internal sealed class ValueCache
{
    private const int MinBlocks = 16;
    private const int MinUsedBlocks = 4;
    private const int MaxBlockBytes = 2 << 20;
    private const int SlotBytes = 16;

    /// <summary>The size of a CPU cache line.</summary>
    private const int LineBytes = 64;
    private const int PrefetchedBytes = 2 * LineBytes;

    /// <summary>The associativity of the table: a location can be in any of this many adjacent slots.</summary>
    private const int Ways = 8;

    /// <summary>
    /// The admission filter of <see cref="Offer"/> remembers recently offered locations. It has one element for this many slots.
    /// </summary>
    private const int SlotsPerOffer = 64;

    private readonly Lock _gate = new();
    private readonly long[] _offered;
    private readonly byte[]?[] _blocks;
    private readonly int _blockBytes;
    private readonly int _maxSlots;
    private volatile Slot[] _slots = new Slot[Ways];

    // The positions of the oldest byte in the ring and of the next byte to append. Both begin at the second block, because position zero
    // marks an empty slot.
    private long _start;
    private long _end;

    /// <summary>The part of the ring that may be in use, in whole blocks.</summary>
    private long _limitBytes;

    /// <summary>Creates a cache. The slots take at most an eighth of the size, and the blocks the rest.</summary>
    public ValueCache(long sizeBytes)
    {
        _start = _end = _blockBytes = (int)Math.Clamp(sizeBytes / MinBlocks, 1, MaxBlockBytes);
        _maxSlots = 1 << BitOperations.Log2((ulong)Math.Clamp(sizeBytes / 8 / SlotBytes, Ways, 1 << 28));
        _blocks = new byte[Math.Max(0, sizeBytes - ((long)_maxSlots * SlotBytes)) / _blockBytes][];
        _limitBytes = (long)_blocks.Length * _blockBytes;
        _offered = new long[Math.Max(1, _maxSlots / SlotsPerOffer)];
    }

    public long UsedBytes => ((_end - _start + _blockBytes - 1) / _blockBytes * _blockBytes) + ((long)_slots.Length * SlotBytes);

    private bool IsFull => Volatile.Read(ref _end) - Volatile.Read(ref _start) + _blockBytes > _limitBytes;

    /// <summary>
    /// Limits the ring to twice the size of the store, and frees the oldest blocks. All live data then fits in the newer half, so a larger
    /// ring would only retain values that MVCC compaction has already removed.
    /// </summary>
    public void FitTo(long storeBytes)
    {
        var limitBytes = Math.Min(_blocks.Length, Math.Max(MinUsedBlocks, (2 * storeBytes / _blockBytes) + 1)) * _blockBytes;
        if (limitBytes == _limitBytes) return;
        lock (_gate)
        {
            _limitBytes = limitBytes;
            while (_end - _start > limitBytes) TakeOldestBlock();
        }
    }

    /// <summary>Copies a cached value, or returns false. After a miss, <paramref name="into"/> contains arbitrary bytes.</summary>
    public bool TryCopy(long location, Span<byte> into)
    {
        var position = Find(location);
        if (position < Volatile.Read(ref _start)) return false;
        if (GetBlock(position, out var offset) is not { } block) return false;
        block.AsSpan(offset, into.Length).CopyTo(into);

        // Check the position again, because a writer may have reused the block during the copy.
        Volatile.ReadBarrier();
        if (position < Volatile.Read(ref _start)) return false;

        // If the value is in the older half of a full ring, append it again so that it is not evicted soon. Skip that if the lock is busy.
        if (Volatile.Read(ref _end) - position <= _limitBytes / 2 || !IsFull || !_gate.TryEnter()) return true;
        try
        {
            Append(location, into);
            return true;
        }
        finally
        {
            _gate.Exit();
        }
    }

    /// <summary>
    /// Prefetches the slots of several values into the CPU cache, and then their first bytes, so that the memory loads overlap.
    /// </summary>
    public unsafe void Prefetch(ReadOnlySpan<long> locations)
    {
        if (!Sse.IsSupported) return;

        // A prefetch is only a hint, so it does no harm if the collector moves the array.
        var slots = _slots;
        foreach (var location in locations)
        {
            var ways = (byte*)Unsafe.AsPointer(ref GetWays(slots, location)[0]);
            for (var at = 0; at <= Ways * SlotBytes; at += LineBytes) Sse.Prefetch0(ways + at);
        }

        foreach (var location in locations)
        {
            var position = Find(location);
            if (position < _start || GetBlock(position, out var offset) is not { } block) continue;
            var value = (byte*)Unsafe.AsPointer(ref block[offset]);
            for (var at = 0; at <= PrefetchedBytes; at += LineBytes) Sse.Prefetch0(value + at);
        }
    }

    /// <summary>Caches a value, unless it is larger than a block (a sixteenth of the cache, and at most 2 MiB).</summary>
    public void Add(long location, ReadOnlySpan<byte> value)
    {
        if (value.Length > _blockBytes || _blocks.Length == 0) return;
        lock (_gate) Append(location, value);
    }

    /// <summary>
    /// Like <see cref="Add"/>, for a value that is cheap to read again: a full cache admits it only if it was also offered recently.
    /// Otherwise random reads of a large store would evict the upper blocks of the index, which every read needs.
    /// </summary>
    public void Offer(long location, ReadOnlySpan<byte> value)
    {
        ref var offered = ref _offered[HashToIndex(location, _offered.Length)];
        if (!IsFull || offered == location) Add(location, value);
        else offered = location;
    }

    /// <summary>Hashes a location to a number below <paramref name="count"/> (Fibonacci hashing).</summary>
    private static int HashToIndex(long location, int count) => (int)(((ulong)location * 0x9E37_79B9_7F4A_7C15 >> 32) * (ulong)count >> 32);

    private static Span<Slot> GetWays(Slot[] slots, long location) => slots.AsSpan(HashToIndex(location, slots.Length) & -Ways, Ways);

    /// <summary>Returns the slot that has the location, or else the oldest one.</summary>
    private static ref Slot ChooseSlot(Slot[] slots, long location)
    {
        var ways = GetWays(slots, location);
        ref var oldest = ref ways[0];
        foreach (ref var slot in ways)
        {
            if (slot.Location == location) return ref slot;
            if (slot.Position < oldest.Position) oldest = ref slot;
        }

        return ref oldest;
    }

    /// <summary>
    /// Returns the position of a value, or zero. The position is read before and after the location, to detect a concurrent update of the
    /// slot.
    /// </summary>
    private long Find(long location)
    {
        foreach (ref var slot in GetWays(_slots, location))
        {
            var position = Volatile.Read(ref slot.Position);
            if (Volatile.Read(ref slot.Location) == location && Volatile.Read(ref slot.Position) == position) return position;
        }

        return 0;
    }

    private ref byte[]? GetBlock(long position, out int offset)
    {
        // Divide by a constant or in 32 bits where possible, because a general 64-bit division takes longer than copying a small value.
        var block = _blockBytes == MaxBlockBytes ? position / MaxBlockBytes : position / _blockBytes;
        var at = block <= uint.MaxValue ? (uint)block % (uint)_blocks.Length : block % _blocks.Length;
        offset = (int)(position - (block * _blockBytes));
        return ref _blocks[at];
    }

    private byte[]? TakeOldestBlock()
    {
        // Advance the start first, so that readers see that a block is evicted before its bytes change.
        var oldest = Interlocked.Add(ref _start, _blockBytes) - _blockBytes;
        return Interlocked.Exchange(ref GetBlock(oldest, out _), null);
    }

    private void Append(long location, ReadOnlySpan<byte> value)
    {
        var offset = _end % _blockBytes;
        var position = offset + value.Length > _blockBytes ? _end - offset + _blockBytes : _end;
        var reused = position - _start >= _limitBytes ? TakeOldestBlock() : null;
        var block = GetBlock(position, out var start) ??= reused ?? new byte[_blockBytes];
        value.CopyTo(block.AsSpan(start));
        Volatile.Write(ref _end, position + value.Length);

        ref var slot = ref ChooseSlot(_slots, location);
        while (slot.Position >= _start && slot.Location != location && _slots.Length < _maxSlots) slot = ref ChooseSlot(Grow(), location);
        Volatile.Write(ref slot.Position, 0);
        Volatile.Write(ref slot.Location, location);
        Volatile.Write(ref slot.Position, position);
    }

    private Slot[] Grow()
    {
        var grown = new Slot[2 * _slots.Length];
        foreach (var slot in _slots)
            if (slot.Position >= _start)
                ChooseSlot(grown, slot.Location) = slot;
        return _slots = grown;
    }

    private struct Slot
    {
        public long Location;
        public long Position;
    }
}
