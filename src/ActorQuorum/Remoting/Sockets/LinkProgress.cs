namespace ActorQuorum.Remoting.Sockets;

/// <summary>
/// Tells a slow connection from a dead one. One frame can take longer than every timeout, and the operating system hides the progress of a
/// write until much of its buffer is free. So the reader of an incomplete frame sends receipts, which the writer counts as progress.
/// </summary>
/// <remarks>The read loop records, and any thread can ask.</remarks>
internal sealed class LinkProgress(TimeProvider time, TimeSpan stallTimeout)
{
    /// <summary>A frame is slow once it has taken this long. This is well below the time that any actor waits for an answer.</summary>
    public static readonly TimeSpan SlowFrameTime = TimeSpan.FromMilliseconds(250);

    private const long Never = long.MinValue;

    private long _frameStartedAt = Never;
    private long _lastBytesAt = Never;
    private long _unreportedSince = Never;
    private long _receiptSeenAt = Never;

    /// <summary>Akka.Remote's heartbeat: an <c>AkkaProtocolMessage</c> whose instruction has the command type 3.</summary>
    public static ReadOnlyMemory<byte> Heartbeat { get; } = new byte[] { 0x12, 0x02, 0x08, 0x03 };

    /// <summary>A heartbeat with the additional field 15, which Akka.Remote ignores. Older releases see only the heartbeat.</summary>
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
    /// <param name="hasCompletedFrame">Whether the read has brought the end of a frame.</param>
    /// <param name="isInsideFrame">Whether the read has ended before the end of a frame.</param>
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

        // A fast link gets no receipts. One that meets a closed socket would reset the connection, and discard the peer's last messages.
        if (_unreportedSince == Never) _unreportedSince = now;
        if (GetTimeSince(_unreportedSince) < SlowFrameTime) return false;
        _unreportedSince = now;
        return true;
    }

    public void RecordReceipt() => Volatile.Write(ref _receiptSeenAt, time.GetTimestamp());

    private TimeSpan GetTimeSince(long timestamp) => timestamp == Never ? TimeSpan.MaxValue : time.GetElapsedTime(timestamp);
}
