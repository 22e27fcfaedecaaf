using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Client.Watches;

/// <summary>The options of a watch besides its keys.</summary>
[Flags]
internal enum WatchDetails : byte
{
    None = 0,
    PreviousValues = 1,

    /// <summary>The node may split a revision. Such a watch cannot pause, so its slow reader holds up the whole stream.</summary>
    Fragments = 2,
}

/// <summary>One watch of a <see cref="WatchStream"/>, with the responses that its reader has not taken yet.</summary>
/// <remarks>The lock of the client's <see cref="WatchBuffers"/> guards all members.</remarks>
internal sealed class SharedWatch(KeyInterval keys, long fromRevision, WatchStream stream)
{
    /// <summary>The memory of an event besides its keys and values.</summary>
    private const int EventBytes = 300;

    private Queue<(WatchResponse Response, int SizeBytes)>? _unread;
    private long _unreadBytes;
    private TaskCompletionSource? _reader;

    public KeyInterval Keys => keys;

    public WatchDetails Details { get; init; }

    /// <summary>The stay whose cluster has counted the watch's revisions.</summary>
    public required ClusterStay Stay { get; init; }

    public WatchStream Stream { get; set; } = stream;

    /// <summary>The first revision that has not been received.</summary>
    public long Next { get; set; } = fromRevision;

    /// <summary>The id on the stream's current connection, or zero if the node does not have this watch.</summary>
    public long Id { get; set; }

    /// <summary>Whether the watch waits for its reader before it gets further events.</summary>
    public bool IsPaused { get; set; }

    public bool HasRetriedLogin { get; set; }

    /// <summary>The reader gets it after the unread responses.</summary>
    public Exception? Failure { get; private set; }

    public bool HasUnread => _unread is not null;

    /// <summary>Returns false if the reader is too far behind. A watch always has room for one response.</summary>
    public bool TryAdd(WatchResponse response, WatchBuffers buffers)
    {
        var sizeBytes = (int)Math.Min(int.MaxValue, response.CalculateSize() + ((long)EventBytes * response.Events.Count));
        var isFull = _unreadBytes + sizeBytes > buffers.MaxBytesOfOne || buffers.UsedBytes + sizeBytes > WatchBuffers.MaxBytes;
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

/// <summary>Counts the unread responses of all watches of a client.</summary>
internal sealed class WatchBuffers
{
    public const long MaxBytes = 64 << 20;

    /// <summary>A node keeps no history for a paused watch, so a compaction can overtake only a reader that is this far behind.</summary>
    public long MaxBytesOfOne { get; init; } = 16 << 20;

    /// <summary>Guards this object, the streams and their watches.</summary>
    public Lock Gate { get; } = new();

    public long UsedBytes { get; set; }

    /// <summary>The streams that take no new watches.</summary>
    public int SplitOffStreams { get; set; }

    /// <summary>How many responses with events have arrived.</summary>
    public long EventResponses { get; set; }
}
