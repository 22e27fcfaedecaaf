using ActorQuorum.Etcd;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Client.Watches;

/// <summary>
/// Decides when a stream of watches sends a ping, and when its node counts as silent. The pings also keep a proxy from cutting a quiet
/// stream. It counts ticks instead of time, so that a pause of this process does not count against the node.
/// </summary>
internal sealed class StreamPulse(WatchKind kind = WatchKind.Ordinary)
{
    private const int TicksForPong = 3;
    private const int MaxDoublings = 6;

    /// <summary>More than pings and their answers take in one tick.</summary>
    private const int MinProgressBytes = 4 << 10;

    private long _askedAtRevision;
    private bool _wantsProgress;
    private int _doublings;
    private long _bytes;
    private long _responses;
    private int _quietTicks;
    private int _ticksSincePing;
    private bool _awaitsPong;
    private bool _hasHeard;

    public static TimeSpan Period { get; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// A watch that every release, and etcd, refuses at once without ending the stream. A request for progress can stay unanswered, and
    /// costs the node time for each watch.
    /// </summary>
    public static WatchRequest Ping { get; } = new()
    {
        CreateRequest = new() { Key = ByteString.CopyFrom(1), RangeEnd = ByteString.CopyFrom(1), StartRevision = -1 },
    };

    /// <summary>Like <see cref="Ping"/>, but a node of this release first checks that it is up to date.</summary>
    public static WatchRequest StrictPing { get; } =
        new() { CreateRequest = new(Ping.CreateRequest) { StartRevision = ReadProbe.StrictPing } };

    public bool IsSilent => _quietTicks >= (TicksPerPing + TicksForPong) << (_hasHeard ? _doublings : 0);

    /// <summary>A local copy must be quicker, because its node may have been behind for a while before it fell silent.</summary>
    private int TicksPerPing => kind == WatchKind.Unbroken ? 1 : 2;

    /// <summary>If bytes arrive that belong to no whole response, a large one is on its way, and the node is not silent.</summary>
    /// <param name="bytes">The bytes that the channel has received so far.</param>
    /// <param name="responses">The responses with events that all streams of the client have received so far.</param>
    public void OnTick(long bytes, long responses)
    {
        var isReceiving = bytes - _bytes >= MinProgressBytes && responses == _responses;
        _quietTicks = isReceiving ? 0 : _quietTicks + 1;
        _bytes = bytes;
        _responses = responses;
        _ticksSincePing++;
    }

    public bool TryBeginPing()
    {
        if (_awaitsPong || _ticksSincePing < TicksPerPing) return false;
        _ticksSincePing = 0;
        _awaitsPong = true;
        return true;
    }

    /// <summary>A quiet watch must keep up with the store's revision, or it could not resume after a compaction.</summary>
    public void OnPong(long revision)
    {
        _wantsProgress = revision != _askedAtRevision;
        _askedAtRevision = revision;
    }

    /// <summary>A new watch can begin far behind the store's revision.</summary>
    public void OnWatchCreated() => _askedAtRevision = 0;

    public bool TryAskForProgress() => Interlocked.Exchange(ref _wantsProgress, false);

    /// <summary>This node gets no changes, so its answer does not end the silence.</summary>
    public void OnPongWithoutLeader() => _awaitsPong = false;

    public void OnResponse(bool isPong)
    {
        _quietTicks = 0;
        _hasHeard = true;
        if (!isPong) return;
        _awaitsPong = false;
        _doublings = 0;
    }

    /// <summary>A node that fell silent may have been reading a huge response. The next attempt gets more time, until a pong.</summary>
    public void OnEnded()
    {
        if (kind != WatchKind.Unbroken && IsSilent && _hasHeard) _doublings = Math.Min(_doublings + 1, MaxDoublings);
        _quietTicks = _ticksSincePing = 0;
        _awaitsPong = _hasHeard = false;
    }
}
