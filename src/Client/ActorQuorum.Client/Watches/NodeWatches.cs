using ActorQuorum.Client.Calls;
using ActorQuorum.Etcd;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Client.Watches;

/// <summary>
/// Tracks the watches that a <see cref="WatchStream"/> has requested on its current connection: it assigns their IDs, builds their create
/// requests, and matches the node's responses to them.
/// </summary>
internal sealed class NodeWatches
{
    /// <summary>Represents a ping in the queue of unconfirmed requests. A ping is a create request that the node always rejects.</summary>
    public const long PingId = long.MinValue;

    /// <summary>The watch ID of a progress notification that applies to the whole stream.</summary>
    private const long AllWatches = -1;

    private readonly Dictionary<long, SharedWatch> _byId = [];

    /// <summary>
    /// The IDs of the create requests that await a response. They are matched by order, because a rejection carries no ID.
    /// </summary>
    private readonly Queue<long> _unconfirmed = new();
    private long _lastId;
    private long _lastConfirmedId;

    public int Unconfirmed => _unconfirmed.Count;

    public SharedWatch? Find(long id) => _byId.GetValueOrDefault(id);

    public bool Remove(SharedWatch watch) => _byId.Remove(watch.Id);

    public WatchRequest Ping(WatchKind kind)
    {
        _unconfirmed.Enqueue(PingId);
        return kind == WatchKind.FailFast ? WatchHeartbeat.StrictPing : WatchHeartbeat.Ping;
    }

    public WatchRequest Create(SharedWatch watch)
    {
        watch.Id = ++_lastId;
        _byId.Add(watch.Id, watch);
        _unconfirmed.Enqueue(watch.Id);
        var request = new WatchCreateRequest
        {
            WatchId = watch.Id,
            Key = UnsafeByteOperations.UnsafeWrap(watch.Keys.Start),
            RangeEnd = UnsafeByteOperations.UnsafeWrap(watch.Keys.RangeEnd),
            StartRevision = watch.NextRevision,
            PrevKv = watch.Details.HasFlag(WatchDetails.PreviousValues),
            Fragment = watch.Details.HasFlag(WatchDetails.Fragments),
            ProgressNotify = true,
            WaiterPrefix = watch.WaiterPrefix ?? ByteString.Empty,
        };
        if (watch.Details.HasFlag(WatchDetails.NoCreates)) request.Filters.Add(WatchFilters.NoCreate);
        return new() { CreateRequest = request };
    }

    /// <summary>
    /// Returns the ID of the watch that a response is for. A stream-wide progress notification advances only the watches that the node has
    /// confirmed.
    /// </summary>
    public long OnResponse(WatchResponse response)
    {
        var id = response.Created ? _unconfirmed.Dequeue() : response.WatchId;
        if (response.Created) _lastConfirmedId = Math.Max(_lastConfirmedId, id);
        if (id != AllWatches || response.Canceled) return id;
        foreach (var watch in _byId.Values.Where(watch => watch.Id <= _lastConfirmedId))
            watch.NextRevision = Math.Max(watch.NextRevision, WatchProtocol.GetNextRevision(response));
        return id;
    }

    public void Clear()
    {
        foreach (var watch in _byId.Values) watch.Id = 0;
        _byId.Clear();
        _unconfirmed.Clear();
    }
}
