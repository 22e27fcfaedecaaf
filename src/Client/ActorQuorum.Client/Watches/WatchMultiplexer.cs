using System.Runtime.CompilerServices;
using ActorQuorum.Client.Sessions;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Client.Watches;

/// <summary>
/// Multiplexes all watches of a client over a few <see cref="WatchStream"/>s, and exposes each watch as an asynchronous sequence. Ordinary
/// watches are spread round-robin over four streams. The watches of locks and the fail-fast watches of local copies (client-side caches)
/// each have a separate stream, so that they never wait behind other watches' events.
/// </summary>
internal sealed class WatchMultiplexer(Session session, WatchBuffers buffers)
{
    public const int OrdinaryStreams = 4;

    /// <summary>The limit on a watch's keys, because a node ends the whole stream when a request exceeds 64 KiB.</summary>
    public const int MaxKeyBytes = 63 << 10;

    /// <summary>The ordinary streams, followed by the stream for locks and the fail-fast stream.</summary>
    private readonly WatchStream?[] _streams = new WatchStream?[OrdinaryStreams + 2];
    private int _nextOrdinary;

    /// <summary>How long a stream looks for a node before its watches fail.</summary>
    public TimeSpan ReconnectTimeout { get; init; } = Timeout.InfiniteTimeSpan;

    public async IAsyncEnumerable<StoreChanges> ReadAsync(
        StoreWatchRequest request, StartRevisions startRevisions, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var (keys, fromRevision) = request;
        ThrowIfTooLong(keys);

        // Resolve "now" to a revision first, so that the watch can resume on another node even before its first event.
        if (fromRevision == 0) fromRevision = await startRevisions.ReadAsync(keys).WaitAsync(cancellationToken).AnyContext() + 1;
        var details = request.Kind == WatchKind.Lock ? WatchDetails.NoCreates : WatchDetails.PreviousValues;
        var watch = Open(keys, fromRevision, request.Kind, details, request.WaiterPrefix);
        try
        {
            while (true)
            {
                if (Take(watch, out var arrival, cancellationToken) is { } response)
                    foreach (var revision in ToChanges(response)) yield return revision;
                else
                    await arrival!.AnyContext();
            }
        }
        finally
        {
            Close(watch);
        }
    }

    /// <summary>
    /// Watches keys, and returns etcd's raw responses that have events. <paramref name="fromRevision"/> must be positive.
    /// </summary>
    public async IAsyncEnumerable<WatchResponse> ReadResponsesAsync(
        KeyInterval keys, long fromRevision, WatchKind kind, WatchDetails details,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        ThrowIfTooLong(keys);
        var watch = Open(keys, fromRevision, kind, details);
        try
        {
            while (true)
            {
                if (Take(watch, out var arrival, cancellationToken) is { } response) yield return response;
                else await arrival!.AnyContext();
            }
        }
        finally
        {
            Close(watch);
        }
    }

    private static void ThrowIfTooLong(KeyInterval keys)
    {
        if (keys.Start.Length + keys.RangeEnd.Length > MaxKeyBytes)
            throw new QuorumException(QuorumError.TooLarge, $"a watch's start and end keys exceed {MaxKeyBytes} bytes; use shorter keys");
    }

    private static List<StoreChanges> ToChanges(WatchResponse response) => response.Events is [var only]
        ? [new(only.Kv.ModRevision, [ToChange(only)])]
        : GroupByRevision(response);

    private static List<StoreChanges> GroupByRevision(WatchResponse response) =>
    [
        .. response.Events.GroupBy(change => change.Kv.ModRevision)
            .Select(revision => new StoreChanges(revision.Key, [.. revision.Select(ToChange)])),
    ];

    private static StoreChange ToChange(Event change) =>
        new(change.Kv.Key.Memory, change.Type == Event.Types.EventType.Delete ? null : change.Kv.ToEntry(), change.PrevKv?.ToEntry());

    private SharedWatch Open(KeyInterval keys, long fromRevision, WatchKind kind, WatchDetails details, ByteString? waiterPrefix = null)
    {
        lock (buffers.Gate)
        {
            var streamIndex = kind switch
            {
                WatchKind.Lock => OrdinaryStreams,
                WatchKind.FailFast => OrdinaryStreams + 1,
                _ => _nextOrdinary = (_nextOrdinary + 1) % OrdinaryStreams,
            };
            var stream = _streams[streamIndex] = _streams[streamIndex]?.Newest ?? new(session, buffers, kind, ReconnectTimeout);
            var watch = new SharedWatch(keys, fromRevision, stream)
            {
                Details = details, WaiterPrefix = waiterPrefix, Epoch = session.Home.Epoch,
            };
            stream.Add(watch);
            return watch;
        }
    }

    /// <summary>
    /// Returns the next buffered response. If there is none, it returns null and sets <paramref name="arrival"/> to a task that completes
    /// when one arrives.
    /// </summary>
    private WatchResponse? Take(SharedWatch watch, out Task? arrival, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        lock (buffers.Gate)
        {
            var response = watch.Take(buffers);
            if (response is null && watch.Failure is { } failure) throw failure;
            if (watch is { HasUnread: false, Failure: null }) watch.Stream.OnCaughtUp(watch);
            arrival = response is null ? watch.WaitAsync().WaitAsync(cancellationToken) : null;
            return response;
        }
    }

    private void Close(SharedWatch watch)
    {
        lock (buffers.Gate)
        {
            watch.Stream.Remove(watch);
            watch.DropUnread(buffers);
        }
    }
}
