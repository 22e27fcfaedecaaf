using System.Runtime.CompilerServices;
using ActorQuorum.Client.Calls;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Client.Watches;

/// <summary>
/// The watches of a client. They share a few streams, on a connection of their own. Locks and local copies each have a stream, so that
/// they never wait behind other watches.
/// </summary>
internal sealed class SharedWatches(EndpointGroup endpoints, StartRevisions starts, WatchBuffers buffers)
{
    public const int OrdinaryStreams = 4;

    /// <summary>A node ends the whole stream at a request of over 64 KiB.</summary>
    public const int MaxKeyBytes = 63 << 10;

    private readonly WatchStream?[] _streams = new WatchStream?[OrdinaryStreams + 2];
    private int _nextOrdinary;

    public async IAsyncEnumerable<StoreChanges> ReadAsync(
        KeyInterval keys, long fromRevision, WatchKind kind, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (keys.Start.Length + keys.RangeEnd.Length > MaxKeyBytes)
            throw new QuorumException(QuorumError.TooLarge, $"the keys of a watch can have {MaxKeyBytes} bytes together; use shorter ones");

        // With a known revision, the watch can resume on another node even before its first event.
        if (fromRevision == 0) fromRevision = await starts.ReadAsync(keys).WaitAsync(cancellationToken).AnyContext() + 1;
        var watch = Open(keys, fromRevision, kind);
        try
        {
            while (true)
            {
                cancellationToken.ThrowIfCancellationRequested();
                if (Take(watch, out var arrival) is { } changes)
                    foreach (var revision in changes) yield return revision;
                else
                    await arrival!.WaitAsync(cancellationToken).AnyContext();
            }
        }
        finally
        {
            Close(watch);
        }
    }

    private static List<StoreChanges> ToChanges(WatchResponse response) =>
    [
        .. response.Events.GroupBy(change => change.Kv.ModRevision)
            .Select(revision => new StoreChanges(revision.Key, [.. revision.Select(ToChange)])),
    ];

    private static StoreChange ToChange(Event change) =>
        new(change.Kv.Key.Memory, change.Type == Event.Types.EventType.Delete ? null : change.Kv.ToEntry(), change.PrevKv?.ToEntry());

    private SharedWatch Open(KeyInterval keys, long fromRevision, WatchKind kind)
    {
        lock (buffers.Gate)
        {
            var place = kind switch
            {
                WatchKind.OfLock => OrdinaryStreams,
                WatchKind.Unbroken => OrdinaryStreams + 1,
                _ => _nextOrdinary = (_nextOrdinary + 1) % OrdinaryStreams,
            };
            var stream = _streams[place] = _streams[place]?.Newest ?? new(endpoints, buffers, kind);
            var watch = new SharedWatch(keys, fromRevision, stream);
            stream.Add(watch);
            return watch;
        }
    }

    /// <summary>Returns the changes of the next response, or else a task that completes when there is one.</summary>
    private List<StoreChanges>? Take(SharedWatch watch, out Task? arrival)
    {
        WatchResponse? response;
        lock (buffers.Gate)
        {
            response = watch.Take(buffers);
            if (response is null && watch.Failure is { } failure) throw failure;
            if (watch is { IsPaused: true, HasUnread: false, Failure: null }) watch.Stream.Resume(watch);
            arrival = response is null ? watch.WaitAsync() : null;
        }

        return response is null ? null : ToChanges(response);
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
