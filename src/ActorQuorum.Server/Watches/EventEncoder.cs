using System.Runtime.CompilerServices;
using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Requests;
using Grpc.Core;

namespace ActorQuorum.Server.Watches;

/// <summary>Encodes events and caches the recent ones, so that watches on the same key share the encoded bytes.</summary>
internal sealed class EventEncoder
{
    private const int CacheSlots = 256;
    private const int MaxBytes = 16 << 10;
    private readonly CacheEntry?[] _cache = new CacheEntry?[CacheSlots];

    /// <summary>The size of a response must fit into an <see cref="int"/>. Only tests change this limit.</summary>
    public int MaxResponseBytes { get; set; } = 2000 << 20;

    /// <summary>Reads the values of some changes, and encodes them. Returns null if they have been compacted in the meantime.</summary>
    public async ValueTask<List<byte[]>?> TryEncodeAsync(
        ValueReader reader, StreamWatch watch, List<KeyVersion> changes, long sizeBytes, CancellationToken cancellationToken)
    {
        if (sizeBytes > MaxResponseBytes)
        {
            throw new QuorumException(
                QuorumError.TooLarge,
                $"the events of one revision have {sizeBytes} bytes, but a response can have only {MaxResponseBytes}; "
                + "read the keys again and watch from there, or watch with fragments");
        }

        try
        {
            watch.Changes.ThrowIfTooLarge(changes, watch.WantsPrevious);
            return await reader.RunAsync((this, watch, changes), static batch => Encode(batch), cancellationToken);
        }
        catch (ValueUnavailableException failure)
        {
            return failure.Problem == ValueProblem.Gone ? null : throw new RpcException(new(StatusCode.DataLoss, Refusal.ValueLost.Error));
        }
    }

    public byte[] Encode(KeyVersion change, KeyVersion? previous)
    {
        ref var slot = ref _cache[(uint)RuntimeHelpers.GetHashCode(change) % CacheSlots];
        if (Volatile.Read(ref slot) is { } cached && cached.Change == change && cached.Previous == previous) return cached.Field;
        var field = EventAnswer.Encode(change, previous);
        if (field.Length <= MaxBytes) Volatile.Write(ref slot, new(change, previous, field));
        return field;
    }

    private static List<byte[]> Encode((EventEncoder Encoder, StreamWatch Watch, List<KeyVersion> Changes) batch)
    {
        var events = new List<byte[]>(batch.Changes.Count);
        foreach (var change in batch.Changes) events.Add(batch.Encoder.Encode(change, batch.Watch.GetPrevious(change)));
        return events;
    }

    private sealed record CacheEntry(KeyVersion Change, KeyVersion? Previous, byte[] Field);
}
