using ActorQuorum.Platform;
using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Responses;

namespace ActorQuorum.StateMachine.Leases;

/// <summary>Encodes and decodes etcd's lease responses, without the header.</summary>
internal static class LeaseResponses
{
    private const int SampledKeys = 64;
    private const double EstimateMargin = 1.125;
    private const int MaxEstimateBytes = 8 << 20;

    /// <summary>
    /// Encodes a LeaseGrant, LeaseKeepAlive or LeaseTimeToLive response. For LeaseTimeToLive, <paramref name="ttlSeconds"/> is the
    /// remaining time and <paramref name="grantedTtlSeconds"/> is the original TTL.
    /// </summary>
    public static ReadOnlyMemory<byte> Encode(long id, long ttlSeconds, long grantedTtlSeconds = 0)
    {
        var payload = new byte[
            WireWriter.NumberFieldSize((ulong)id)
            + WireWriter.NumberFieldSize((ulong)ttlSeconds)
            + WireWriter.NumberFieldSize((ulong)grantedTtlSeconds)];
        var writer = new WireWriter(payload);
        writer.Number(2, id);
        writer.Number(3, ttlSeconds);
        writer.Number(4, grantedTtlSeconds);
        return payload;
    }

    public static (long TtlSeconds, long GrantedTtlSeconds) Read(ReadOnlyMemory<byte> payload)
    {
        var (ttl, granted) = (0L, 0L);
        var reader = new WireReader(payload.Span);
        while (reader.Next())
        {
            if (reader.Tag == WireReader.MakeTag(3, WireType.Varint)) ttl = reader.Number();
            else if (reader.Tag == WireReader.MakeTag(4, WireType.Varint)) granted = reader.Number();
            else reader.Skip();
        }

        return (ttl, granted);
    }

    /// <summary>
    /// Encodes the <c>keys</c> field of a LeaseTimeToLive response. If the memory budget is exhausted, the result has only the required
    /// size. Returns null if the list has more than <paramref name="count"/> keys.
    /// </summary>
    /// <remarks>
    /// Listing the keys takes most of the time, so the size is extrapolated from the first ones. A second pass is needed only if that
    /// estimate is too small, or too large for the budget.
    /// </remarks>
    public static EncodedResponse? TryEncodeKeys(IEnumerable<byte[]> keys, int count, MemoryBudget memory)
    {
        var estimate = keys.Take(SampledKeys).Sum(key => WireWriter.LengthFieldSize(key.Length));
        if (count > SampledKeys) estimate = (long)Math.Min(EstimateMargin * estimate * count / SampledKeys, MaxEstimateBytes);
        var response = TryWriteKeys(keys, count, estimate, memory);
        return response is { IsWritten: false, SizeBytes: var size } && size != estimate
            ? TryWriteKeys(keys, count, size, memory)
            : response;
    }

    /// <summary>Encodes a LeaseLeases response. If the memory budget is exhausted, the result has only the required size.</summary>
    public static EncodedResponse EncodeIds(LeaseTable leases, MemoryBudget memory)
    {
        // Charge the read's work limit for both passes over the leases.
        ReadMeter.Spend(2L * leases.Count);
        long size = 0;
        foreach (var lease in leases.All) size += WireWriter.LengthFieldSize(WireWriter.NumberFieldSize((ulong)lease.Id));
        if (!KeyValueResponseEncoder.TryAllocate(size, memory, out var payload)) return new(size, default);
        using var reservation = new KeyValueResponseEncoder.ResponseReservation(payload, memory);
        var writer = new WireWriter(payload.Span);
        foreach (var lease in leases.All)
        {
            writer.Length(2, WireWriter.NumberFieldSize((ulong)lease.Id));
            writer.Number(1, lease.Id);
        }

        return new(size, payload);
    }

    /// <summary>Writes the keys to a new buffer. If they do not fit, or the budget lacks the space, it only computes their size.</summary>
    private static EncodedResponse? TryWriteKeys(IEnumerable<byte[]> keys, int count, long capacityBytes, MemoryBudget memory)
    {
        _ = KeyValueResponseEncoder.TryAllocate(capacityBytes, memory, out var payload);
        using var reservation = new KeyValueResponseEncoder.ResponseReservation(payload, memory);
        var writer = new WireWriter(payload.Span);
        long size = 0;
        foreach (var key in keys)
        {
            if (count-- == 0) return null;
            size += WireWriter.LengthFieldSize(key.Length);
            if (size <= payload.Length) writer.Bytes(5, key);
        }

        return new(size, size <= payload.Length ? payload[..(int)size] : default);
    }
}
