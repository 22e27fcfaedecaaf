using ActorQuorum.Platform;

namespace ActorQuorum.Actors.Snapshots;

/// <summary>The flow control window of a snapshot transfer: how many bytes <see cref="SnapshotSender"/> may have unacknowledged.</summary>
/// <remarks>
/// The window is twice the bandwidth-delay product (the delivery rate times the shortest round trip), measured on one chunk at a time. That
/// saturates a high-latency link, while heartbeats queue behind the chunks for only about one round trip.
/// </remarks>
internal sealed class SendWindow
{
    /// <summary>A full window of this size delays heartbeats by 21 ms on a 100 Mbit/s link.</summary>
    private const int MinBytes = 256 << 10;

    private static readonly int s_maxBytes = (int)Math.Clamp(HeapBudget.Process.TotalBytes / 256, MinBytes, 2 << 20);

    /// <summary>The chunk being timed: its end offset, the bytes acknowledged when it was sent, and its send time.</summary>
    private (long End, long AcknowledgedBefore, TimeSpan SentAt)? _sample;
    private TimeSpan _minRoundTrip = TimeSpan.MaxValue;

    public int SizeBytes { get; private set; } = MinBytes;

    /// <summary>The largest size so far.</summary>
    public int PeakBytes { get; private set; } = MinBytes;

    public void OnSent(long end, long acknowledged, TimeSpan now) => _sample ??= (end, acknowledged, now);

    public void OnAcknowledged(long offset, TimeSpan now)
    {
        if (_sample is not { } sample || offset < sample.End) return;
        _sample = null;
        var roundTrip = now - sample.SentAt;
        if (roundTrip <= TimeSpan.Zero) return;
        if (roundTrip < _minRoundTrip) _minRoundTrip = roundTrip;
        SizeBytes = (int)Math.Clamp(2 * (offset - sample.AcknowledgedBefore) * (_minRoundTrip / roundTrip), MinBytes, s_maxBytes);
        PeakBytes = Math.Max(PeakBytes, SizeBytes);
    }

    /// <summary>Shrinks the window to its minimum after a lost message.</summary>
    public void Reset()
    {
        _sample = null;
        SizeBytes = MinBytes;
    }
}
