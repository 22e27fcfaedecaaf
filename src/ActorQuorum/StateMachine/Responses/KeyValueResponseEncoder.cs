using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.StateMachine.Responses;

/// <summary>
/// Encodes the responses to put, delete and range requests in etcd's protobuf format, without the header. Each method computes the size
/// first, then fills a single array, which is charged to a memory budget until it is complete. A null budget means that no caller is
/// waiting, so only the size is computed. The numeric literals are the field numbers of etcd's messages.
/// </summary>
internal static class KeyValueResponseEncoder
{
    /// <summary>
    /// The maximum response size, which is the same on every node. A response is built in a single array, which must fit in memory
    /// alongside the store's data.
    /// </summary>
    public const int SizeLimitBytes = Rejection.MaxResponseBytes;

    private const int MaxPageKeys = 2048;
    private const int MaxPageKeyBytes = 256 << 10;

    public static long GetSize(KeyVersion version, bool keysOnly) => WireWriter.LengthFieldSize(MessageSize(version, keysOnly));

    public static EncodedResponse Put(KeyVersion previous, MemoryBudget? memory)
    {
        var size = GetSize(previous, keysOnly: false);
        if (!TryAllocate(size, memory, out var payload))
        {
            return new(size, default);
        }

        using var reservation = new ResponseReservation(payload, memory);
        var writer = new WireWriter(payload.Span);
        Write(ref writer, 2, previous, keysOnly: false);
        return new EncodedResponse(size, payload);
    }

    /// <summary>Encodes the response to a delete that has not been applied yet. Returns null if it would be too large.</summary>
    public static EncodedResponse? DeleteRange(
        IKeyReader index, in DeleteRangeFields fields, int deleted, long sizeLimitBytes, MemoryBudget? memory)
    {
        var size = 0L;
        using var sizeScan = fields.WantsPrevious ? index.Scan(fields.Interval) : default;
        while (fields.WantsPrevious && sizeScan.MoveNext())
        {
            size += GetSize(sizeScan.Current, keysOnly: false);
            if (size > sizeLimitBytes) return null;
        }

        size += WireWriter.NumberFieldSize((ulong)deleted);
        if (!TryAllocate(size, memory, out var payload))
        {
            return new EncodedResponse(size, default);
        }

        using var reservation = new ResponseReservation(payload, memory);
        var writer = new WireWriter(payload.Span);
        writer.Number(2, deleted);
        using var writeScan = fields.WantsPrevious ? index.Scan(fields.Interval) : default;
        while (fields.WantsPrevious && writeScan.MoveNext())
        {
            Write(ref writer, 3, writeScan.Current, keysOnly: false);
        }

        return new EncodedResponse(size, payload);
    }

    /// <summary>
    /// Encodes the first <paramref name="keysToReturn"/> keys of a range, in key order. Returns null if the response would be too large.
    /// </summary>
    public static EncodedResponse? Range(
        IKeyReader index, in RangeFields fields, long revision, int keysToReturn, int count, long sizeLimitBytes, MemoryBudget? memory)
    {
        var hasMore = keysToReturn < count && !fields.CountOnly;
        var size = GetTrailerSize(hasMore, count);
        var remaining = keysToReturn;

        // ReadMeter tracks a read's work, so that a long read can be moved to another thread. Each key is visited twice: once to compute
        // the size, and once to encode it.
        ReadMeter.Expect(2L * keysToReturn);

        // Cache a small page of keys from the first pass, because decoding it from the SSTables twice would cost more.
        List<KeyVersion>? page = null;
        var keyBytes = 0L;
        using var sizeScan = index.Scan(fields.Interval, revision);
        for (; remaining > 0 && sizeScan.MoveNext(); remaining--)
        {
            var isFirst = remaining == keysToReturn;

            // MeasureLoaded is positive only if the index has SSTables.
            if (isFirst && keysToReturn <= MaxPageKeys && index.MeasureLoaded(sizeScan.Current) > 0) page = new(keysToReturn);
            if ((keyBytes += sizeScan.Current.Key.Length) > MaxPageKeyBytes) page = null;
            page?.Add(sizeScan.Current);
            size += GetSize(sizeScan.Current, fields.KeysOnly);

            // Extrapolate the response size from the first key, so that a long read is detected early.
            if (isFirst) ReadMeter.GuessBytes(size * keysToReturn);
            if (size > sizeLimitBytes)
            {
                return null;
            }
        }

        if (!TryAllocate(size, memory, out var payload))
        {
            return new EncodedResponse(size, default);
        }

        using var reservation = new ResponseReservation(payload, memory);
        var writer = new WireWriter(payload.Span);
        if (!fields.KeysOnly) StoredValue.Prefetch<KeyVersion>(CollectionsMarshal.AsSpan(page));
        remaining = keysToReturn;
        using var writeScan = page is null ? index.Scan(fields.Interval, revision) : new(page);
        for (; remaining > 0 && writeScan.MoveNext(); remaining--)
        {
            Write(ref writer, 2, writeScan.Current, fields.KeysOnly);
        }

        WriteTrailer(ref writer, hasMore, count);
        return new EncodedResponse(size, payload);
    }

    /// <summary>Encodes keys that have already been collected. Returns null if the response would be too large.</summary>
    public static EncodedResponse? Range(
        ReadOnlySpan<KeyVersion> keysToReturn, bool keysOnly, bool hasMore, int count, long sizeLimitBytes, MemoryBudget? memory)
    {
        var size = GetTrailerSize(hasMore, count);
        foreach (var version in keysToReturn)
        {
            size += GetSize(version, keysOnly);
        }

        if (size > sizeLimitBytes)
        {
            return null;
        }

        if (!TryAllocate(size, memory, out var payload))
        {
            return new EncodedResponse(size, default);
        }

        using var reservation = new ResponseReservation(payload, memory);
        var writer = new WireWriter(payload.Span);
        for (var start = 0; start < keysToReturn.Length; start += StoredValue.PrefetchedValues)
        {
            // Prefetch one group at a time, because the values of a large range would evict each other from the CPU cache.
            var group = keysToReturn.Slice(start, Math.Min(StoredValue.PrefetchedValues, keysToReturn.Length - start));
            if (!keysOnly) StoredValue.Prefetch(group);
            foreach (var version in group) Write(ref writer, 2, version, keysOnly);
        }

        WriteTrailer(ref writer, hasMore, count);
        return new EncodedResponse(size, payload);
    }

    /// <summary>Allocates the array for a response. Returns false if no caller is waiting or if there is not enough memory.</summary>
    public static bool TryAllocate(long sizeBytes, [NotNullWhen(true)] MemoryBudget? memory, out Memory<byte> payload)
    {
        payload = default;
        ReadMeter.SpendBytes(sizeBytes);
        if (memory is null || !memory.TryReserveResponse(sizeBytes))
        {
            return false;
        }

        try
        {
            payload = memory.RentResponse((int)sizeBytes);
            return true;
        }
        catch (OutOfMemoryException)
        {
            // The store itself may have used up the process's memory. Drop the response rather than crash the node.
            memory.ReturnResponse(sizeBytes);
            return false;
        }
    }

    private static long GetTrailerSize(bool hasMore, int count) =>
        WireWriter.NumberFieldSize(hasMore ? 1UL : 0) + WireWriter.NumberFieldSize((ulong)count);

    private static void WriteTrailer(ref WireWriter writer, bool hasMore, int count)
    {
        writer.Number(3, hasMore ? 1UL : 0);
        writer.Number(4, count);
    }

    /// <summary>Writes a version as an etcd <c>KeyValue</c> message in the given field.</summary>
    public static void Write(ref WireWriter writer, int field, KeyVersion version, bool keysOnly)
    {
        writer.Length(field, (int)MessageSize(version, keysOnly));
        writer.Bytes(1, version.Key);
        writer.Number(2, version.CreateRevision);
        writer.Number(3, version.ModRevision);
        writer.Number(4, version.Version);
        if (!keysOnly && version.ValueLength > 0) version.CopyTo(writer.Reserve(5, version.ValueLength));
        writer.Number(6, version.Lease);
    }

    private static long MessageSize(KeyVersion version, bool keysOnly)
    {
        var valueBytes = keysOnly ? 0 : version.ValueLength;
        return WireWriter.LengthFieldSize(version.Key.Length)
            + WireWriter.NumberFieldSize((ulong)version.CreateRevision)
            + WireWriter.NumberFieldSize((ulong)version.ModRevision)
            + WireWriter.NumberFieldSize((ulong)version.Version)
            + (valueBytes == 0 ? 0 : WireWriter.LengthFieldSize(valueBytes))
            + WireWriter.NumberFieldSize((ulong)version.Lease);
    }

    /// <summary>
    /// Releases the memory reservation when a response is finished, or when one of its values cannot be read. The sender accounts for the
    /// memory of a finished response.
    /// </summary>
    internal readonly ref struct ResponseReservation(Memory<byte> payload, MemoryBudget? memory)
    {
        public void Dispose() => memory?.ReturnResponse(payload.Length);
    }
}
