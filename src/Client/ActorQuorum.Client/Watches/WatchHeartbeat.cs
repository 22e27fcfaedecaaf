using ActorQuorum.Etcd;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Client.Watches;

/// <summary>
/// The heartbeat of a <see cref="WatchStream"/>: decides when to ping the node, when to request a progress notification, and when the node
/// counts as unresponsive. The pings also keep a proxy from closing an idle stream. It counts timer ticks instead of elapsed time, so that
/// a pause of this process is not blamed on the node.
/// </summary>
internal sealed class WatchHeartbeat(WatchKind kind = WatchKind.Ordinary)
{
    private const int TicksForPong = 3;
    private const int MaxDoublings = 6;

    /// <summary>The bytes per tick that show a response in transit. Pings and their replies take fewer.</summary>
    private const int MinProgressBytes = 4 << 10;

    private long _progressRequestedAtRevision;
    private bool _wantsProgress;
    private int _timeoutDoublings;
    private long _bytes;
    private long _responses;
    private int _quietTicks;
    private int _ticksSincePing;
    private bool _awaitsPong;
    private bool _isNodeBehind;
    private bool _hasReceivedResponse;

    public static TimeSpan Period { get; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The ping: an invalid create request, which etcd and every release reject immediately without ending the stream. A progress request
    /// would not do, because it can go unanswered and costs the node time for each watch.
    /// </summary>
    public static WatchRequest Ping { get; } = new()
    {
        CreateRequest = new() { Key = ByteString.CopyFrom(1), RangeEnd = ByteString.CopyFrom(1), StartRevision = -1 },
    };

    /// <summary>Like <see cref="Ping"/>, but a node that supports it first checks that it is up to date.</summary>
    public static WatchRequest StrictPing { get; } =
        new() { CreateRequest = new(Ping.CreateRequest) { StartRevision = ReadProbe.StrictPing } };

    /// <summary>
    /// Whether the node has been quiet for a ping interval plus the time allowed for the reply. On a connection that has had a response,
    /// that limit is doubled for each recent silence (see <see cref="OnEnded"/>).
    /// </summary>
    public bool IsSilent => _quietTicks >= (TicksPerPing + TicksForPong) << (_hasReceivedResponse ? _timeoutDoublings : 0);

    /// <summary>
    /// A fail-fast stream pings more often. It feeds a client-side cache that must report staleness quickly, and its node may already have
    /// been lagging before it fell silent.
    /// </summary>
    private int TicksPerPing => kind == WatchKind.FailFast ? 1 : 2;

    /// <summary>
    /// Advances the heartbeat by one tick. Bytes that arrive without completing a response mean that a large response is in transit, so the
    /// node is not silent.
    /// </summary>
    /// <param name="bytes">The bytes that the channel has received so far.</param>
    /// <param name="responses">The responses with events that all streams of the client have received so far.</param>
    public void OnTick(long bytes, long responses)
    {
        var isReceiving = bytes - _bytes >= MinProgressBytes && responses == _responses;
        _quietTicks = isReceiving && !_isNodeBehind ? 0 : _quietTicks + 1;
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

    /// <summary>
    /// Handles a ping reply. If the store's revision has changed, a progress notification is requested, which advances the resume revision
    /// of idle watches. Without that, a compaction could remove the revision from which they would resume.
    /// </summary>
    public void OnPong(long revision)
    {
        _wantsProgress = revision != _progressRequestedAtRevision;
        _progressRequestedAtRevision = revision;
    }

    /// <summary>Makes the next ping reply request progress, because a new watch can start far behind the store's revision.</summary>
    public void OnWatchCreated() => _progressRequestedAtRevision = 0;

    public bool TryAskForProgress() => Interlocked.Exchange(ref _wantsProgress, false);

    /// <summary>
    /// Handles a ping reply from a node without a leader. It does not count as a sign of life, because that node receives no changes.
    /// A fail-fast stream does not count the node's events and progress notifications either, until the next successful ping.
    /// </summary>
    public void OnPongWithoutLeader()
    {
        _awaitsPong = false;
        _isNodeBehind = kind == WatchKind.FailFast;
    }

    public void OnResponse(bool isPong)
    {
        if (isPong || !_isNodeBehind) _quietTicks = 0;
        _hasReceivedResponse = true;
        if (!isPong) return;
        _awaitsPong = _isNodeBehind = false;
        _timeoutDoublings = 0;
    }

    /// <summary>
    /// Resets the heartbeat for the next connection. After a silence, the timeout doubles until a ping is answered, because the node may
    /// have been busy reading a huge response.
    /// </summary>
    public void OnEnded()
    {
        if (kind != WatchKind.FailFast && IsSilent && _hasReceivedResponse)
            _timeoutDoublings = Math.Min(_timeoutDoublings + 1, MaxDoublings);
        _quietTicks = _ticksSincePing = 0;
        _awaitsPong = _isNodeBehind = _hasReceivedResponse = false;
    }
}
