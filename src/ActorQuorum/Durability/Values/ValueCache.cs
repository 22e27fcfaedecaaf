namespace ActorQuorum.Durability.Values;

/// <summary>
/// Keeps recently written and read values, by location. They lie one after another in a ring of blocks, and the oldest block is reused
/// when the ring is full. A value in the older half is copied forward when it is read. No object is allocated for a value, because
/// cached objects would live just long enough to cause full garbage collections. Any thread can use the cache.
/// </summary>
internal sealed class ValueCache
{
    private const int MinBlocks = 16;
    private const int MaxBlockBytes = 2 << 20;

    /// <summary>The memory that it takes to find a value. It counts toward the size of the cache.</summary>
    private const int EntryBytes = 64;

    private readonly Lock _gate = new();
    private readonly Dictionary<long, (int Block, int Offset)> _places = [];
    private readonly Queue<Block> _ring = new();
    private readonly Dictionary<int, Block> _blocks = [];
    private readonly long _sizeBytes;
    private readonly int _blockBytes;
    private Block? _newest;
    private long _blocksBegun;
    private int _blocksCreated;

    public ValueCache(long sizeBytes) => (_sizeBytes, _blockBytes) = (sizeBytes, (int)Math.Min(sizeBytes / MinBlocks, MaxBlockBytes));

    public long UsedBytes => ((long)_blockBytes * _blocks.Count) + ((long)EntryBytes * _places.Count);

    private bool IsFull => UsedBytes + _blockBytes > _sizeBytes;

    public bool TryCopy(long location, Span<byte> into)
    {
        lock (_gate)
        {
            if (!_places.TryGetValue(location, out var place)) return false;
            var block = _blocks[place.Block];
            block.Bytes.AsSpan(place.Offset, into.Length).CopyTo(into);
            if (2 * (_blocksBegun - block.Age) > _blocks.Count && IsFull) Add(location, into);
            return true;
        }
    }

    /// <summary>Ignores a value that is larger than a block: a sixteenth of the cache, and at most 2 MiB.</summary>
    public void Add(long location, ReadOnlySpan<byte> value)
    {
        if (value.Length > _blockBytes) return;
        lock (_gate)
        {
            if (_newest is null || _newest.Filled + value.Length > _blockBytes) _newest = BeginBlock();
            value.CopyTo(_newest.Bytes.AsSpan(_newest.Filled));
            _places[location] = (_newest.Number, _newest.Filled);
            _newest.Locations.Add(location);
            _newest.Filled += value.Length;
        }
    }

    private Block BeginBlock()
    {
        // Small values need more entries than the large ones that they replace, so the ring must be able to shrink.
        while (UsedBytes > _sizeBytes + _blockBytes) _blocks.Remove(TakeOldest().Number);
        var block = IsFull && _ring.Count > 0 ? TakeOldest() : new(_blocksCreated++, new byte[_blockBytes]);
        (block.Filled, block.Age) = (0, ++_blocksBegun);
        _ring.Enqueue(_blocks[block.Number] = block);
        return block;
    }

    private Block TakeOldest()
    {
        var block = _ring.Dequeue();
        foreach (var location in block.Locations)
            if (_places.TryGetValue(location, out var place) && place.Block == block.Number)
                _places.Remove(location);
        block.Locations.Clear();
        return block;
    }

    private sealed record Block(int Number, byte[] Bytes)
    {
        public List<long> Locations { get; } = [];

        public int Filled { get; set; }

        public long Age { get; set; }
    }
}
