using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Client.Watches;

/// <summary>The options of a watch besides its keys.</summary>
[Flags]
internal enum WatchDetails : byte
{
    None = 0,
    PreviousValues = 1,

    /// <summary>
    /// The node may split a revision across responses. Such a watch cannot be paused, so a slow reader blocks its whole stream.
    /// </summary>
    Fragments = 2,

    /// <summary>The node may omit the puts that create a key.</summary>
    NoCreates = 4,
}

/// <summary>
/// One of the watches that are multiplexed on a <see cref="WatchStream"/>: its keys, the revision from which it resumes, and a bounded
/// buffer of the responses that its reader has not consumed yet.
/// </summary>
/// <remarks>The lock of the client's <see cref="WatchBuffers"/> guards all members.</remarks>
internal sealed class SharedWatch(KeyInterval keys, long fromRevision, WatchStream stream)
{
    /// <summary>The estimated memory of an event, not counting its keys and values.</summary>
    private const int EventBytes = 300;

    private Queue<(WatchResponse Response, int SizeBytes)>? _unread;
    private long _unreadBytes;
    private TaskCompletionSource? _reader;

    public KeyInterval Keys => keys;

    public WatchDetails Details { get; init; }

    /// <inheritdoc cref="StoreWatchRequest.WaiterPrefix"/>
    public ByteString? WaiterPrefix { get; init; }

    /// <summary>
    /// Identifies the cluster history that the watch's revisions belong to. The watch fails if that cluster is replaced or rolled back.
    /// </summary>
    public required ClusterEpoch Epoch { get; init; }

    public WatchStream Stream { get; set; } = stream;

    /// <summary>The first revision that has not been received.</summary>
    public long NextRevision { get; set; } = fromRevision;

    /// <summary>The id on the stream's current connection, or zero if the node does not have this watch.</summary>
    public long Id { get; set; }

    /// <summary>Whether the watch was cancelled at the node because its buffer is full. It resumes when its reader has caught up.</summary>
    public bool IsPaused { get; set; }

    /// <summary>Whether the watch was already retried with a new token, so that a second rejection is final.</summary>
    public bool HasRetriedLogin { get; set; }

    /// <summary>The error that has ended the watch. The reader gets it after the buffered responses.</summary>
    public Exception? Failure { get; private set; }

    public bool HasUnread => _unread is not null;

    /// <summary>
    /// Buffers a response, or returns false if the reader is too far behind. An empty buffer always accepts one response.
    /// </summary>
    public bool TryAdd(WatchResponse response, WatchBuffers buffers)
    {
        var sizeBytes = (int)Math.Min(int.MaxValue, response.CalculateSize() + ((long)EventBytes * response.Events.Count));
        var isFull = _unreadBytes + sizeBytes > buffers.MaxBytesPerWatch || buffers.UsedBytes + sizeBytes > WatchBuffers.MaxBytes;
        if (HasUnread && isFull) return false;
        (_unread ??= new(1)).Enqueue((response, sizeBytes));
        _unreadBytes += sizeBytes;
        buffers.UsedBytes += sizeBytes;
        WakeReader();
        return true;
    }

    public WatchResponse? Take(WatchBuffers buffers)
    {
        if (_unread is null) return null;
        var (response, sizeBytes) = _unread.Dequeue();
        _unreadBytes -= sizeBytes;
        buffers.UsedBytes -= sizeBytes;
        if (_unread.Count == 0) _unread = null;
        return response;
    }

    public void DropUnread(WatchBuffers buffers)
    {
        buffers.UsedBytes -= _unreadBytes;
        _unreadBytes = 0;
        _unread = null;
    }

    public void Fail(Exception failure)
    {
        Failure = failure;
        WakeReader();
    }

    /// <summary>Completes at the next response or failure. The reader never continues on the stream's thread.</summary>
    public Task WaitAsync() => (_reader = new(Scheduler.ContinueLater)).Task;

    private void WakeReader()
    {
        _reader?.SetResult();
        _reader = null;
    }
}

/// <summary>
/// The memory budget for the unread responses of all watches of a client, and the lock and counters that their streams share.
/// </summary>
internal sealed class WatchBuffers
{
    public const long MaxBytes = 64 << 20;

    /// <summary>
    /// The buffer limit of one watch. A node keeps no history for a paused watch, so a reader that falls this far behind can be overtaken
    /// by a compaction.
    /// </summary>
    public long MaxBytesPerWatch { get; init; } = 16 << 20;

    /// <summary>Guards this object, the streams and their watches.</summary>
    public Lock Gate { get; } = new();

    public long UsedBytes { get; set; }

    /// <summary>The number of streams that accept no new watches, and close with their last one.</summary>
    public int SplitOffStreams { get; set; }

    /// <summary>How many responses with events have arrived.</summary>
    public long EventResponses { get; set; }
}
