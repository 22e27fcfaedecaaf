namespace ActorQuorum.Voting.Discovery;

/// <summary>Counts announcements. Any thread can read the counters.</summary>
internal sealed class DiscoveryCounters
{
    private readonly long[] _received = new long[Enum.GetValues<AnnouncementVerdict>().Length];
    private long _sent;
    private long _dropped;

    public long Sent => Interlocked.Read(ref _sent);

    /// <summary>The number of announcements dropped because the queue was full.</summary>
    public long Dropped => Interlocked.Read(ref _dropped);

    public long Received(AnnouncementVerdict verdict) => Interlocked.Read(ref _received[(int)verdict]);

    public void CountSent() => Interlocked.Increment(ref _sent);

    public void CountDropped() => Interlocked.Increment(ref _dropped);

    public void CountReceived(AnnouncementVerdict verdict) => Interlocked.Increment(ref _received[(int)verdict]);
}
