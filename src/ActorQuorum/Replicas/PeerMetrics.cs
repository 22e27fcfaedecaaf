using System.Diagnostics.Metrics;

namespace ActorQuorum.Replicas;

/// <summary>
/// A node's metrics for one other member: messages sent and dropped, lost connections, and the heartbeat round-trip time. Owned by
/// <see cref="NodeMetrics"/>.
/// </summary>
internal sealed class PeerMetrics(MemberId id, string name)
{
    /// <summary>The most by which one sample can raise <see cref="MinRoundTrip"/>.</summary>
    private static readonly TimeSpan s_maxRise = TimeSpan.FromMicroseconds(20);

    private long _sent;
    private long _dropped;
    private long _round;
    private TimeSpan _sentAt;

    public MemberId Id => id;

    public KeyValuePair<string, object?> Tag { get; } = new("peer", name);

    public long Sent => Interlocked.Read(ref _sent);

    /// <summary>The number of messages that could not be sent.</summary>
    public long Dropped => Interlocked.Read(ref _dropped);

    /// <summary>
    /// An estimate of the network round-trip time: the shortest recent sample. It rises only slowly, so that a busy member does not count
    /// as a distant one.
    /// </summary>
    public TimeSpan? MinRoundTrip { get; private set; }

    public long ConnectionsLost { get; set; }

    /// <summary>Counts a message. Several threads send messages, so this is atomic.</summary>
    public void RecordSend(bool wasSent) => Interlocked.Increment(ref wasSent ? ref _sent : ref _dropped);

    /// <summary>
    /// Records when a heartbeat was sent. <paramref name="round"/> is the number that its reply echoes, or zero if it gets no reply.
    /// </summary>
    public void HeartbeatSent(long round, TimeSpan now)
    {
        if (round != 0) (_round, _sentAt) = (round, now);
    }

    public void HeartbeatAcknowledged(long round, TimeSpan now, Histogram<double>? seconds)
    {
        if (round != _round || round == 0) return;
        _round = 0;

        // Take the new sample, but rise by at most s_maxRise. The comparison is false for the first sample, when MinRoundTrip is null.
        MinRoundTrip = MinRoundTrip + s_maxRise < now - _sentAt ? MinRoundTrip + s_maxRise : now - _sentAt;
        seconds?.Record((now - _sentAt).TotalSeconds, Tag);
    }
}
