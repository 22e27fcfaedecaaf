namespace ActorQuorum.Remoting.Sockets;

/// <summary>
/// Distinguishes a slow peer connection from a dead one. A single large frame can take longer than every timeout, and the operating system
/// hides the progress of a write until much of its buffer is free. While a frame is incomplete, its reader therefore periodically sends a
/// *receipt*, a small acknowledgement that the writer counts as progress.
/// </summary>
/// <remarks>Only the read loop records events, but any thread can read the properties.</remarks>
internal sealed class LinkProgress(TimeProvider time, TimeSpan stallTimeout)
{
    /// <summary>
    /// A frame counts as slow once it has taken this long, which is well below the time that any actor waits for a response.
    /// </summary>
    public static readonly TimeSpan SlowFrameTime = TimeSpan.FromMilliseconds(250);

    private const long Never = long.MinValue;

    private long _frameStartedAt = Never;
    private long _lastBytesAt = Never;
    private long _unreportedSince = Never;
    private long _receiptSeenAt = Never;

    /// <summary>Akka.Remote's heartbeat: an <c>AkkaProtocolMessage</c> whose instruction has the command type 3.</summary>
    public static ReadOnlyMemory<byte> Heartbeat { get; } = new byte[] { 0x12, 0x02, 0x08, 0x03 };

    /// <summary>A heartbeat with the additional field 15, which Akka.Remote ignores.</summary>
    public static ReadOnlyMemory<byte> Receipt { get; } = new byte[] { 0x12, 0x02, 0x08, 0x03, 0x78, 0x01 };

    /// <summary>The time since the peer's last receipt. Null if it has sent none within the stall timeout.</summary>
    public TimeSpan? ReceiptAge
    {
        get
        {
            var age = GetTimeSince(Volatile.Read(ref _receiptSeenAt));
            return age < stallTimeout ? age : null;
        }
    }

    public bool IsSlowFrameArriving
    {
        get
        {
            var startedAt = Volatile.Read(ref _frameStartedAt);
            if (startedAt == Never) return false;
            return GetTimeSince(startedAt) >= SlowFrameTime && GetTimeSince(Volatile.Read(ref _lastBytesAt)) < stallTimeout;
        }
    }

    /// <summary>Records a read, and returns whether a receipt is due.</summary>
    /// <param name="hasCompletedFrame">Whether the read completed a frame.</param>
    /// <param name="isInsideFrame">Whether an incomplete frame remains after the read.</param>
    public bool RecordRead(bool hasCompletedFrame, bool isInsideFrame)
    {
        if (!isInsideFrame)
        {
            Volatile.Write(ref _frameStartedAt, Never);
            _unreportedSince = Never;
            return false;
        }

        var now = time.GetTimestamp();
        Volatile.Write(ref _lastBytesAt, now);
        if (hasCompletedFrame || _frameStartedAt == Never) Volatile.Write(ref _frameStartedAt, now);

        // Send a receipt only after frames have been incomplete for SlowFrameTime. Needless receipts are harmful: if the peer has already
        // closed its socket, a receipt resets the connection, which discards the peer's last messages.
        if (_unreportedSince == Never) _unreportedSince = now;
        if (GetTimeSince(_unreportedSince) < SlowFrameTime) return false;
        _unreportedSince = now;
        return true;
    }

    public void RecordReceipt() => Volatile.Write(ref _receiptSeenAt, time.GetTimestamp());

    private TimeSpan GetTimeSince(long timestamp) => timestamp == Never ? TimeSpan.MaxValue : time.GetElapsedTime(timestamp);
}
