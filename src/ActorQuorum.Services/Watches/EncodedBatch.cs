using System.Runtime.InteropServices;
using ActorQuorum.Durability.Values;
using ActorQuorum.Etcd;
using ActorQuorum.Platform.Turns;
using ActorQuorum.Server.Calls;
using ActorQuorum.StateMachine.Answers;
using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Watches;

namespace ActorQuorum.Server.Watches;

/// <summary>The events of one response.</summary>
/// <param name="Bytes">The events as protobuf fields, or as the JSON that follows the other fields.</param>
/// <param name="SizeBytes">Their size as protobuf.</param>
internal sealed record EncodedEvents(EventBuffer Bytes, int SizeBytes);

/// <summary>The next events of a watch, ready to be sent to any client with the same options and position.</summary>
internal sealed class EncodedBatch : IDisposable
{
    private const int JsonPieceBytes = 8 << 10;

    private readonly List<EncodedEvents> _responses = [];

    /// <summary>None if there are no events, and several if they are fragments.</summary>
    public IReadOnlyList<EncodedEvents> Responses => _responses;

    /// <summary>The position of the watch after this batch.</summary>
    public long Next { get; private set; }

    public WatchState State { get; private set; }

    /// <summary>Any head of a response. The JSON of the events is the same after each.</summary>
    private static ReadOnlySpan<byte> AnyHead => [0x10, 0x01];

    /// <summary>Reads and encodes a batch. This can take long, and wait for the disk.</summary>
    /// <param name="watch">A copy of the watch.</param>
    /// <param name="isJson">Whether the stream uses the JSON gateway.</param>
    /// <param name="options">The limits, and the memory for the batch.</param>
    /// <returns>Null if the memory is short, or the events are too large for a response.</returns>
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
            // The watch then streams its events by itself.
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
        ReadMeter.SpendBytes(item.SizeBytes);
        if (json is null)
        {
            EventAnswer.Write(item.Change, item.Previous, buffer.GetSpan(item.SizeBytes)[..item.SizeBytes]);
            buffer.Advance(item.SizeBytes);
            return;
        }

        var field = EventAnswer.Encode(item.Change, item.Previous);
        for (var offset = 0; offset < field.Length;) json.Write(field, ref offset, buffer, JsonPieceBytes);
    }

    private bool TryFill(StreamWatch watch, bool isJson, WatchServiceOptions options)
    {
        var first = watch.Changes.Next;
        List<KeyVersion> changes = [];
        State = watch.ReadBatch(changes);
        Next = watch.Changes.Next;

        // A very large revision begins a batch, so that watches share it wherever they come from.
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
            json?.Measure(AnyHead);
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
