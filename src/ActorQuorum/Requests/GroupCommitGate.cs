namespace ActorQuorum.Requests;

/// <summary>
/// Decides when commands wait for group commit. While the batch of earlier commands is in flight, later commands wait for it to complete,
/// and then share the next batch. They do not wait if batches are slow, because the time then goes to the disk or the network, where
/// batches can be pipelined. Thread-safe.
/// </summary>
internal sealed class GroupCommitGate
{
    /// <summary>A batch that takes at least this long counts as slow.</summary>
    public static readonly TimeSpan SlowTime = TimeSpan.FromMilliseconds(10);

    /// <summary>A network round trip of this length takes longer than processing a batch.</summary>
    public static readonly TimeSpan DistantRoundTrip = TimeSpan.FromMilliseconds(2);

    private readonly Lock _gate = new();
    private TimeSpan? _beganAt;
    private bool _wasSlow;
    private bool _isAwaited;

    /// <summary>Marks a batch as in flight, or extends the current one.</summary>
    public void Begin(TimeSpan now)
    {
        lock (_gate) _beganAt ??= now;
    }

    /// <summary>Marks the batch as complete, and returns whether commands are waiting for that.</summary>
    public bool End(TimeSpan now)
    {
        lock (_gate)
        {
            var wasAwaited = _isAwaited;
            if (_beganAt is { } beganAt) _wasSlow = now - beganAt >= SlowTime;
            _beganAt = null;
            _isAwaited = false;
            return wasAwaited;
        }
    }

    /// <summary>Returns true if commands should wait for the current batch, and false if they should proceed now.</summary>
    public bool TryAwait(TimeSpan now)
    {
        lock (_gate)
        {
            _isAwaited = _beganAt is { } beganAt && !_wasSlow && now - beganAt < SlowTime;
            return _isAwaited;
        }
    }
}
