using ActorQuorum.Durability.Values;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Operations;
using Grpc.Core;

namespace ActorQuorum.Server.Watches;

/// <summary>
/// Streams the events of a watch response without holding the whole response in memory. <see cref="WatchDelivery"/> uses it for events that
/// are not in a shared batch.
/// </summary>
/// <remarks>
/// gRPC needs a message's length first, so it computes the size from the events' metadata, and then loads and writes one piece at a time: a
/// few small events, or one large event. A response of any size therefore needs little memory, and a stream that waits for its client need
/// not keep its events loaded.
/// </remarks>
internal sealed class EventSender(
    WatchOutput output, EventEncoder encoder, ValueReader reader, WatchServiceOptions options, TimeProvider time,
    ReadSchedulingOptions scheduling)
{
    // The most bytes that field names add to an event in JSON.
    private const int JsonEventBytes = 256;
    private const int MaxRetainedEvents = 64;
    private static readonly TimeSpan s_memoryRetryDelay = TimeSpan.FromMilliseconds(50);

    private readonly List<WatchEvent> _piece = [];

    /// <summary>The encoded events of the piece. Null while they are not loaded.</summary>
    private List<byte[]>? _fields;

    /// <summary>
    /// Whether part of the current batch has been written, after which sending can no longer be postponed or fail with an error status.
    /// </summary>
    private bool _hasBegun;

    /// <summary>Sends events as one response, or as fragments. The sequence is enumerated more than once.</summary>
    /// <returns>
    /// False if nothing was sent because memory is short or the events were compacted. The caller must then wait and read them again.
    /// </returns>
    /// <exception cref="QuorumException">A response would be too large.</exception>
    public async ValueTask<bool> SendAsync(StreamWatch watch, ResponseHeaderValue header, IEnumerable<WatchEvent> events)
    {
        _hasBegun = false;
        try
        {
            if (encoder.SuspectedCorrupt is { } suspects && !await TryCheckAsync(events, suspects)) return false;

            // Each response is enumerated up to three times: to add up its size, to measure its JSON if an HTTP chunk needs that, and to
            // write it.
            using var sizing = events.GetEnumerator();
            using var writing = events.GetEnumerator();
            using var measuring = output.Gateway?.Chunks is null ? null : events.GetEnumerator();
            for (var hasMore = sizing.MoveNext() && writing.MoveNext() && measuring?.MoveNext() != false; hasMore;)
            {
                var (count, sizeBytes) = (0, 0L);
                do
                {
                    sizeBytes += sizing.Current.SizeBytes;
                    hasMore = sizing.MoveNext();
                    if (++count % StreamWatch.MaxListed == 0) await Task.Yield();
                }
                while (hasMore && !(watch.WantsFragments && sizeBytes + sizing.Current.SizeBytes > options.FragmentBytes));

                ThrowIfTooLarge(sizeBytes);
                var response = new EncodedWatchResponse(header, watch.Id) { IsFragment = hasMore, TrailingEventBytes = (int)sizeBytes };
                if (measuring is not null) response = await TryMeasureJsonAsync(response, measuring, count);
                if (response is null || !await TrySendAsync(response, writing, count)) return false;
            }

            return true;
        }
        catch (ValueUnavailableException failure) when (!_hasBegun)
        {
            // Nothing has been sent yet, so the failure can be reported. Corruption that names no value is in the key index. A deleted
            // value has been compacted, so return false and let the next read report the compaction. Any other value is lost.
            if (failure is { Problem: ValueProblem.Corrupt, Value: null }) throw ValueReader.IndexCorruptError(failure);
            return failure.Problem == ValueProblem.Deleted
                ? false
                : throw new RpcException(new(StatusCode.DataLoss, Rejection.ValueLost.Error));
        }
        catch (Exception failure) when (_hasBegun && failure is ValueUnavailableException or QuorumException)
        {
            // An error status cannot follow a partial message, so abort the stream. The client resumes its watch, and then gets the real
            // error.
            if (failure is ValueUnavailableException { Problem: ValueProblem.Corrupt })
                encoder.SuspectedCorrupt = _piece.Select(item => item.Change).ToHashSet<KeyVersion>(StoredValue.Identity);
            throw new StalledClientException($"the rest of its events cannot be read: {failure.Message}");
        }
        finally
        {
            _fields = null;
            _piece.Clear();
            if (_piece.Capacity > MaxRetainedEvents) _piece.Capacity = 0;
        }
    }

    public async ValueTask WaitForMemoryAsync()
    {
        await output.FlushAsync();
        await Task.Delay(s_memoryRetryDelay, time, scheduling.CancellationToken);
    }

    private static ValueUnavailableException Compacted() => new(ValueProblem.Deleted, null, "They have been compacted.");

    private void ThrowIfTooLarge(long sizeBytes)
    {
        if (sizeBytes <= options.MaxResponseBytes) return;
        throw new QuorumException(
            QuorumError.TooLarge,
            $"the events of one revision have {sizeBytes} bytes, but a response can have only {options.MaxResponseBytes}; "
            + "watch with fragments or without prev_kv, or read the keys again and watch from that read's revision");
    }

    /// <summary>
    /// Loads the events whose values may be corrupt, so that they fail before the response begins. Returns false if memory is short.
    /// </summary>
    private async ValueTask<bool> TryCheckAsync(IEnumerable<WatchEvent> events, IReadOnlySet<KeyVersion> suspects)
    {
        foreach (var item in events.Where(item => suspects.Contains(item.Change)))
        {
            _piece.Clear();
            _piece.Add(item);
            if (!await TryLoadAsync()) return false;
        }

        return true;
    }

    /// <summary>
    /// Computes the JSON length of a response, which an HTTP chunk needs up front, by converting its events an extra time. Returns null if
    /// memory is short.
    /// </summary>
    private async ValueTask<EncodedWatchResponse?> TryMeasureJsonAsync(
        EncodedWatchResponse response, IEnumerator<WatchEvent> events, int count)
    {
        var json = new JsonTranscoder(WatchResponse.Descriptor);
        var jsonBytes = json.Measure(response.EncodeHead());
        for (; count > 0; count -= _piece.Count)
        {
            TakePiece(events, count);
            if (!await WaitForLoadAsync()) return null;
            foreach (var field in _fields!) jsonBytes += json.Measure(field);
            _fields = null;
            if (count > StreamWatch.MaxListed) await Task.Yield();
        }

        return response with { JsonBytes = jsonBytes + json.EndBytes };
    }

    /// <summary>Loads the current piece. If memory is short, it returns false before a response has begun, and otherwise waits.</summary>
    private async ValueTask<bool> WaitForLoadAsync()
    {
        while (!await TryLoadAsync())
        {
            if (!_hasBegun) return false;
            await WaitForMemoryAsync();
        }

        return true;
    }

    /// <summary>Sends one response, whose <paramref name="count"/> events begin with the current one.</summary>
    private async ValueTask<bool> TrySendAsync(EncodedWatchResponse response, IEnumerator<WatchEvent> events, int count)
    {
        for (var restBytes = response.TrailingEventBytes; count > 0;)
        {
            var (isFirst, sizeBytes) = (restBytes == response.TrailingEventBytes, TakePiece(events, count));
            (count, restBytes) = (count - _piece.Count, restBytes - sizeBytes);

            // The events are smaller than the size that was computed, because a compaction has since removed their previous versions
            // (prev_kv).
            if (count == 0 && restBytes != 0) throw Compacted();
            if (!await WaitForLoadAsync()) return false;
            _hasBegun = true;

            // A gRPC response that fits into one piece is written together with its events.
            var isWhole = isFirst && count == 0 && sizeBytes <= output.PieceBytes && output.Gateway is null;
            if (isFirst) await output.WriteAsync(isWhole ? response with { Events = _fields!, TrailingEventBytes = 0 } : response);
            if (sizeBytes > output.PieceBytes) await WriteLargeAsync(sizeBytes);
            else if (!isWhole) _fields!.ForEach(field => output.Write(field));
            _fields = null;
            if (count == 0) output.End();
            if (output.IsFull) await output.FlushAsync();
            if (count > StreamWatch.MaxListed) await Task.Yield();
        }

        return true;
    }

    /// <summary>Moves the next events to the piece, and returns their size.</summary>
    private int TakePiece(IEnumerator<WatchEvent> events, int count)
    {
        var (sizeBytes, extraBytes) = (0, output.Gateway is null ? 0 : JsonEventBytes);
        _piece.Clear();
        do
        {
            _piece.Add(events.Current);
            sizeBytes += events.Current.SizeBytes;
            if (!events.MoveNext() && _piece.Count < count) throw Compacted();
        }
        while (_piece.Count < count && sizeBytes + events.Current.SizeBytes + (_piece.Count * extraBytes) <= output.PieceBytes);
        return sizeBytes;
    }

    /// <summary>
    /// Writes one large event. If no spare memory is available to keep it, the event is released while waiting for the client, and reloaded
    /// afterwards.
    /// </summary>
    private async ValueTask WriteLargeAsync(int sizeBytes)
    {
        var isKept = false;
        try
        {
            for (var offset = 0; (offset = output.WritePiece(_fields![0], offset)) < sizeBytes;)
            {
                isKept = isKept || options.SpareMemory.TryReserveOptional(sizeBytes);
                if (!isKept) _fields = null;
                await output.FlushAsync();
                while (_fields is null && !await TryLoadAsync()) await WaitForMemoryAsync();
            }
        }
        finally
        {
            if (isKept) options.SpareMemory.Return(sizeBytes);
        }
    }

    /// <summary>Encodes the piece. Returns false if there is no memory for it now.</summary>
    private async ValueTask<bool> TryLoadAsync()
    {
        var (memory, reservedBytes) = (options.EventMemory, 0L);
        if (_piece is [{ SizeBytes: > MemoryBudget.SmallBytes } large])
        {
            // If another watch has already encoded this event, reuse its bytes, which needs no memory.
            if ((_fields = encoder.Find(large) is { } shared ? [shared] : null) is not null) return true;

            // Reserve at most a quarter of the budget, even for a larger event. A reservation that can never be granted would block the
            // watch forever, because an event cannot be skipped.
            reservedBytes = Math.Min(large.SizeBytes, memory.LimitBytes / 4);
            if (!memory.TryReserveRequest(reservedBytes)) return false;
            memory.RecordArrays(large.SizeBytes, count: 1);
        }

        try
        {
            // Pass a copy of the piece, because the thread that reads the values can keep running after the call is cancelled and the list
            // is cleared.
            _fields = await reader.RunAsync((encoder, events: _piece.ToArray()), static piece => Encode(piece), scheduling);
            return true;
        }
        finally
        {
            if (reservedBytes > 0) memory.Return(reservedBytes);
        }
    }

    private static List<byte[]> Encode((EventEncoder Encoder, WatchEvent[] Events) piece)
    {
        var fields = new List<byte[]>(piece.Events.Length);
        foreach (var item in piece.Events) fields.Add(piece.Encoder.Encode(item));
        return fields;
    }
}
