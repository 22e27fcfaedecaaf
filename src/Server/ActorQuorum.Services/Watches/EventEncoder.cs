using System.Runtime.CompilerServices;
using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Responses;

namespace ActorQuorum.Server.Watches;

/// <summary>A change to a key, with the key's previous version if the watch requested it (<c>prev_kv</c>).</summary>
internal readonly record struct WatchEvent(KeyVersion Change, KeyVersion? Previous)
{
    public int SizeBytes { get; } = (int)WatchEventEncoder.GetSize(Change, Previous);
}

/// <summary>
/// Encodes watch events as protobuf, and caches the result so that all watches on a key share the bytes. Small events go into a fixed-size
/// cache. Large events are only weakly referenced, so that they use no memory while all their watches wait for slow clients.
/// </summary>
internal sealed class EventEncoder
{
    private const int CacheSlots = 256;
    private const int MaxCachedBytes = 8 << 10;
    private readonly CacheEntry?[] _cache = new CacheEntry?[CacheSlots];
    private readonly ConditionalWeakTable<KeyVersion, WeakReference<byte[]>> _large = [];
    private readonly ConditionalWeakTable<KeyVersion, WeakReference<byte[]>> _largeWithPrevious = [];

    /// <summary>
    /// The changes whose values turned out to be corrupt in the middle of a response, when it was too late to send an error. When the
    /// client resumes its watch, the sender loads these changes before it starts the response, so that it can report the error.
    /// </summary>
    public IReadOnlySet<KeyVersion>? SuspectedCorrupt { get; set; }

    /// <summary>
    /// Returns the encoded event if it is still in memory, or null. A large event is looked up in a weak table, and a small one in the
    /// cache.
    /// </summary>
    public byte[]? Find(in WatchEvent item) => item.SizeBytes > MaxCachedBytes
        ? GetTable(item).TryGetValue(item.Change, out var shared) && shared.TryGetTarget(out var field) ? field : null
        : Volatile.Read(ref GetSlot(item)) is { } cached && cached.Event == item ? cached.Field : null;

    /// <summary>
    /// Encodes an event, which can read its value from disk. The result is not cached if a value was unavailable because disk reads were
    /// disallowed (see <see cref="DiskReads.TryReadFromCache"/>).
    /// </summary>
    public byte[] Encode(in WatchEvent item)
    {
        if (Find(item) is { } found) return found;
        var field = WatchEventEncoder.Encode(item.Change, item.Previous);
        if (DiskReads.HasMissed) return field;
        if (item.SizeBytes > MaxCachedBytes) GetTable(item).AddOrUpdate(item.Change, new(field));
        else Volatile.Write(ref GetSlot(item), new(item, field));
        return field;
    }

    private ref CacheEntry? GetSlot(in WatchEvent item) => ref _cache[(uint)RuntimeHelpers.GetHashCode(item.Change) % CacheSlots];

    private ConditionalWeakTable<KeyVersion, WeakReference<byte[]>> GetTable(in WatchEvent item) =>
        item.Previous is null ? _large : _largeWithPrevious;

    private sealed record CacheEntry(WatchEvent Event, byte[] Field);
}
