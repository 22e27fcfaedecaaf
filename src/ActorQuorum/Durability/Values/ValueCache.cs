using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;

namespace ActorQuorum.Durability.Values;

/// <summary>
/// Keeps recently written and read values, by location. They lie one after another in a ring of blocks, and the oldest block is reused
/// when the ring is full. A value in the older half is copied forward when it is read. No object is allocated for a value, because
/// cached objects would live just long enough to cause full garbage collections.
/// </summary>
/// <remarks>
/// Any thread can use the cache, and only writers wait for its lock. Each copy of a value has a position, which counts all bytes that have
/// passed through the ring and never repeats. A reader copies the bytes, and then checks that their position is still in the ring.
/// </remarks>
internal sealed class ValueCache
{
    private const int MinBlocks = 16;
    private const int MinUsedBlocks = 4;
    private const int MaxBlockBytes = 2 << 20;
    private const int SlotBytes = 16;
    private const int LineBytes = 64;
    private const int PrefetchedBytes = 2 * LineBytes;

    /// <summary>A location can be in one of this many adjacent slots.</summary>
    private const int Ways = 8;

    /// <summary>The cache remembers one offered location for this many slots.</summary>
    private const int SlotsPerOffer = 64;

    private readonly Lock _gate = new();
    private readonly long[] _offered;
    private readonly byte[]?[] _blocks;
    private readonly int _blockBytes;
    private readonly int _maxSlots;
    private volatile Slot[] _slots = new Slot[Ways];

    // The positions in the ring. They begin at the second block, because zero marks an empty slot.
    private long _start;
    private long _end;

    /// <summary>The part of the ring that may be in use, in whole blocks.</summary>
    private long _limitBytes;

    /// <summary>The slots take at most an eighth of the size, and the blocks the rest.</summary>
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
    /// Uses at most twice the size of the store, and frees the oldest blocks. All that can be read then fits in the newer half, so more
    /// room would only keep what was compacted.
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

    /// <summary>After a miss, <paramref name="into"/> has arbitrary bytes.</summary>
    public bool TryCopy(long location, Span<byte> into)
    {
        var position = Find(location);
        if (position < Volatile.Read(ref _start)) return false;
        if (GetBlock(position, out var offset) is not { } block) return false;
        block.AsSpan(offset, into.Length).CopyTo(into);
        Volatile.ReadBarrier();
        if (position < Volatile.Read(ref _start)) return false;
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

    /// <summary>Asks the processor for the slots of several values, and then for their first bytes. The loads of a step overlap.</summary>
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

    /// <summary>Ignores a value that is larger than a block: a sixteenth of the cache, and at most 2 MiB.</summary>
    public void Add(long location, ReadOnlySpan<byte> value)
    {
        if (value.Length > _blockBytes || _blocks.Length == 0) return;
        lock (_gate) Append(location, value);
    }

    /// <summary>
    /// Like <see cref="Add"/>, for a value that is cheap to read again. A full cache takes it only if it was offered a short time ago too.
    /// Otherwise random reads of a large store would displace the upper blocks of the index, which every read needs.
    /// </summary>
    public void Offer(long location, ReadOnlySpan<byte> value)
    {
        ref var offered = ref _offered[Spread(location, _offered.Length)];
        if (!IsFull || offered == location) Add(location, value);
        else offered = location;
    }

    /// <summary>Maps a location to a number below a count.</summary>
    private static int Spread(long location, int count) => (int)(((ulong)location * 0x9E37_79B9_7F4A_7C15 >> 32) * (ulong)count >> 32);

    private static Span<Slot> GetWays(Slot[] slots, long location) => slots.AsSpan(Spread(location, slots.Length) & -Ways, Ways);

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

    /// <summary>Returns the position of a value, or zero. If a slot's position is the same twice, its location has not changed.</summary>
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
        // Dividing 64 bits by a variable takes longer than copying a small value.
        var block = _blockBytes == MaxBlockBytes ? position / MaxBlockBytes : position / _blockBytes;
        var at = block <= uint.MaxValue ? (uint)block % (uint)_blocks.Length : block % _blocks.Length;
        offset = (int)(position - (block * _blockBytes));
        return ref _blocks[at];
    }

    private byte[]? TakeOldestBlock()
    {
        // Readers must see that a block is given up before its bytes change.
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
