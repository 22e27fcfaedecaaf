using System.Numerics;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Lsm.SortedRuns;

/// <summary>
/// A row cache for point lookups in the SSTables of a store with few keys. Such a store still has SSTables if its history is long. The
/// cache belongs to one immutable <see cref="LayerStack"/>, so entries never become stale. They are never evicted either, so the cache
/// creates no long-lived garbage. Any thread can read.
/// </summary>
internal sealed class RowCache
{
    private const int MaxKeys = 32 << 10;

    /// <summary>The maximum size of a cached key together with its inline value.</summary>
    private const int MaxRowBytes = 256;

    /// <summary>The maximum memory for one entry: its row, its version object and its slots.</summary>
    private const int BytesPerKey = 448;

    /// <summary>This cache adds at most an eighth to <c>storage.cache-size</c>.</summary>
    private const int CacheDivisor = 8;

    /// <summary>The number of consecutive hash table slots in which a key can be stored.</summary>
    private const int Ways = 4;

    private readonly LayerStack _layers;

    /// <summary>The number of keys that the cache can hold. Zero if it is disabled.</summary>
    private readonly int _capacity;
    private KeyVersion?[]? _slots;

    public RowCache(LayerStack runs)
    {
        // Disable the cache while a memtable is waiting to be flushed, because its values can still move.
        var cacheBytes = runs.HasMemtables || runs.Files.IsEmpty ? 0 : runs.Files[0].Store.Options.CacheBytes;
        _layers = runs;

        // The cache is enabled only if all live keys (NetKeys) fit.
        _capacity = runs.NetKeys <= Math.Min(MaxKeys, cacheBytes / CacheDivisor / BytesPerKey) ? runs.NetKeys : 0;
    }

    /// <summary>The memory of a full cache. It is accounted for from the start, because any read can fill the cache.</summary>
    public long MaxBytes => (long)_capacity * BytesPerKey;

    /// <summary>Gives the same result as <see cref="LayerStack.FindLive"/>.</summary>
    public KeyVersion? Find(ReadOnlySpan<byte> key)
    {
        // HasMissed means that this thread may not read the disk and has already needed an uncached block, so its results must not be
        // cached.
        if (_capacity <= 0 || DiskReads.HasMissed) return _layers.FindLive(key);

        var slots = _slots ??= new KeyVersion?[BitOperations.RoundUpToPowerOf2(2 * (uint)_capacity) + Ways];
        foreach (ref var slot in slots.AsSpan((int)(Crc32C.Append(0, key) & (slots.Length - Ways - 1)), Ways))
        {
            if (Volatile.Read(ref slot) is not { } known) return FindAndCache(key, ref slot);
            if (key.SequenceEqual(known.Key)) return Copy(known);
        }

        return _layers.FindLive(key);
    }

    /// <summary>Each reader gets its own copy, because repairing a value changes the location in the version object.</summary>
    private static KeyVersion Copy(KeyVersion from)
    {
        var copy = from.CopyWithLease(from.Lease);
        copy.ShadowsLive = from.ShadowsLive;
        return copy;
    }

    private KeyVersion? FindAndCache(ReadOnlySpan<byte> key, ref KeyVersion? slot)
    {
        // The lookup cannot return a stale version. If it had to skip an uncached block in a newer file, ValueStore.TryReadBlock rejects
        // all further reads, so the older files return nothing either.
        var found = _layers.FindLive(key);
        if (found is not null && key.Length + (found.Reference is null ? found.ValueLength : 0) <= MaxRowBytes)
            Interlocked.CompareExchange(ref slot, Copy(found), null);
        return found;
    }
}
