using ActorQuorum.Commands;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.StateMachine.Lsm.SortedRuns;

/// <summary>
/// A direct-mapped cache of key ranges in which the older layers of the LSM tree (a <see cref="LayerStack"/>) have no live key. The keys of
/// locks, elections and queues are short-lived, so with this cache a read of their ranges needs only the memtable. Any thread can use this
/// class.
/// </summary>
internal sealed class EmptyRangeCache
{
    private const int Slots = 512;
    private const int MaxKeyBytes = 256;

    private readonly Entry?[] _entries = new Entry?[Slots];

    public bool Contains(in KeyInterval keys) => IsShort(keys) && GetSlot(keys)?.Keys == keys;

    public void Add(in KeyInterval keys)
    {
        if (IsShort(keys)) Volatile.Write(ref GetSlot(keys), new(new KeyInterval(keys.Start.ToArray(), keys.RangeEnd.ToArray())));
    }

    private static bool IsShort(in KeyInterval keys) => keys.Start.Length <= MaxKeyBytes && keys.RangeEnd.Length <= MaxKeyBytes;

    private ref Entry? GetSlot(in KeyInterval keys) => ref _entries[Crc32C.Append(0, keys.Start.Span) % Slots];

    private sealed record Entry(KeyInterval Keys);
}
