using System.Runtime.CompilerServices;
using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Requests;

namespace ActorQuorum.Server.Watches;

/// <summary>Encodes events and caches the recent ones, so that watches on the same key share the encoded bytes.</summary>
internal sealed class EventEncoder
{
    private const int CacheSlots = 256;
    private const int MaxBytes = 16 << 10;
    private readonly CacheEntry?[] _cache = new CacheEntry?[CacheSlots];

    public byte[] Encode(KeyVersion change, KeyVersion? previous)
    {
        ref var slot = ref _cache[(uint)RuntimeHelpers.GetHashCode(change) % CacheSlots];
        if (Volatile.Read(ref slot) is { } cached && cached.Change == change && cached.Previous == previous) return cached.Field;
        var field = EventAnswer.Encode(change, previous);
        if (field.Length <= MaxBytes) Volatile.Write(ref slot, new(change, previous, field));
        return field;
    }

    private sealed record CacheEntry(KeyVersion Change, KeyVersion? Previous, byte[] Field);
}
