using System.Runtime.CompilerServices;
using ActorQuorum.KeyValues.History;
using ActorQuorum.KeyValues.Requests;

namespace ActorQuorum.Server.Watches;

/// <summary>Encodes events and caches the recent ones, so that watches on the same key share the encoded bytes.</summary>
internal sealed class EventEncoder
{
    private const int Places = 256;
    private const int MaxBytes = 16 << 10;
    private readonly Shared?[] _latest = new Shared?[Places];

    public byte[] Encode(KeyVersion change, KeyVersion? previous)
    {
        ref var place = ref _latest[(uint)RuntimeHelpers.GetHashCode(change) % Places];
        if (Volatile.Read(ref place) is { } shared && shared.Change == change && shared.Previous == previous) return shared.Field;
        var field = EventAnswer.Of(change, previous);
        if (field.Length <= MaxBytes) Volatile.Write(ref place, new(change, previous, field));
        return field;
    }

    private sealed record Shared(KeyVersion Change, KeyVersion? Previous, byte[] Field);
}
