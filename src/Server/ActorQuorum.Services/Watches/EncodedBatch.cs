using System.Runtime.InteropServices;
using ActorQuorum.Durability.Values;
using ActorQuorum.Etcd;
using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.Server.Calls;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Responses;
using ActorQuorum.StateMachine.Watches;

namespace ActorQuorum.Server.Watches;

/// <summary>The encoded events of one watch response.</summary>
/// <param name="Bytes">The events as protobuf fields, or as the JSON that follows the other fields.</param>
/// <param name="SizeBytes">Their size as protobuf.</param>
internal sealed record EncodedEvents(EventBuffer Bytes, int SizeBytes);

/// <summary>
/// A batch of watch events that is read and encoded once, and then sent to every watch with the same options and position.
/// <see cref="SharedBatches"/> caches these batches.
/// </summary>
internal sealed class EncodedBatch : IDisposable
{
    private const int JsonPieceBytes = 8 << 10;

    private readonly List<EncodedEvents> _responses = [];

    /// <summary>The responses to send: none if there are no events, and several if the events are split into fragments.</summary>
    public IReadOnlyList<EncodedEvents> Responses => _responses;

    /// <summary>The next revision that the watch must read after this batch.</summary>
    public long Next { get; private set; }

    public WatchState State { get; private set; }

    /// <summary>
    /// An encoded <c>watch_id = 1</c> field. The JSON transcoder is fed this first, so that it formats the events as fields that follow a
    /// header. Each watch later writes its real header in front of them.
    /// </summary>
    private static ReadOnlySpan<byte> DummyHeader => [0x10, 0x01];

    /// <summary>Reads and encodes a batch. This can take long, and wait for the disk.</summary>
    /// <param name="watch">A copy of the watch, whose position this method advances.</param>
    /// <param name="isJson">Whether the stream uses the JSON gateway.</param>
    /// <param name="options">The limits, and the memory for the batch.</param>
    /// <returns>The batch, or null if memory is short or the events are too large for a response.</returns>
    public static EncodedBatch? TryRead(StreamWatch watch, bool isJson, WatchServiceOptions options)
    {
        var batch = new EncodedBatch();
        var isComplete = false;
        try
        {
            isComplete = batch.TryFill(watch, isJson, options);
        }
        catch (InsufficientMemoryException)
        {
            // Return null, so that each watch reads and sends its events separately.
        }
        finally
        {
            if (!isComplete) batch.Dispose();
        }

        return isComplete ? batch : null;
    }

    public void Dispose()
    {
        foreach (var response in _responses) response.Bytes.Dispose();
    }

    private static void Write(in WatchEvent item, JsonTranscoder? json, EventBuffer buffer)
    {
        // Count the bytes toward the cost of this read, which the read scheduler uses to share threads fairly.
        ReadMeter.SpendBytes(item.SizeBytes);
        if (json is null)
        {
            WatchEventEncoder.Write(item.Change, item.Previous, buffer.GetSpan(item.SizeBytes)[..item.SizeBytes]);
            buffer.Advance(item.SizeBytes);
            return;
        }

        var field = WatchEventEncoder.Encode(item.Change, item.Previous);
        for (var offset = 0; offset < field.Length;) json.Write(field, ref offset, buffer, JsonPieceBytes);
    }

    private bool TryFill(StreamWatch watch, bool isJson, WatchServiceOptions options)
    {
        var first = watch.Changes.NextRevision;
        List<KeyVersion> changes = [];
        State = watch.ReadBatch(changes);
        Next = watch.Changes.NextRevision;

        // A full list (MaxListed changes) means that the read has met a single very large revision. If the watch has not reached that
        // revision yet, return an empty batch that only advances it there. All watches then request that revision from the same position,
        // and share one batch.
        if (changes.Count == StreamWatch.MaxListed && changes[0].ModRevision > first)
        {
            Next = changes[0].ModRevision;
            State = WatchState.Behind;
            return true;
        }

        StoredValue.Prefetch<KeyVersion>(CollectionsMarshal.AsSpan(changes));
        using var events = watch.GetEvents(changes).GetEnumerator();
        for (var hasMore = events.MoveNext(); hasMore;)
        {
            var buffer = new EventBuffer(options.SpareMemory);
            _responses.Add(new(buffer, 0));
            var json = isJson ? new JsonTranscoder(WatchResponse.Descriptor) : null;
            json?.Measure(DummyHeader);
            var sizeBytes = 0L;
            do
            {
                sizeBytes += events.Current.SizeBytes;
                if (sizeBytes > options.MaxResponseBytes || events.Current.SizeBytes > options.SpareMemory.MaxBytes) return false;
                Write(events.Current, json, buffer);
                hasMore = events.MoveNext();
            }
            while (hasMore && !(watch.WantsFragments && sizeBytes + events.Current.SizeBytes > options.FragmentBytes));

            json?.End(buffer);
            _responses[^1] = new(buffer, (int)sizeBytes);
        }

        return true;
    }
}
