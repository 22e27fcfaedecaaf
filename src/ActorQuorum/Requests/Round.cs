namespace ActorQuorum.Requests;

/// <summary>
/// The work that a node has started for earlier commands. Later commands wait for its end, and so share the next round. They do not wait
/// if rounds are slow: the time then goes to the disk or the network, where rounds can overlap. Any thread can use this class.
/// </summary>
internal sealed class Round
{
    public static readonly TimeSpan SlowTime = TimeSpan.FromMilliseconds(10);

    /// <summary>A round trip of this length takes longer than the work of a round.</summary>
    public static readonly TimeSpan FarTime = TimeSpan.FromMilliseconds(2);

    private readonly Lock _gate = new();
    private TimeSpan? _beganAt;
    private bool _wasSlow;
    private bool _isAwaited;

    /// <summary>Begins a round, or extends the current one.</summary>
    public void Begin(TimeSpan now)
    {
        lock (_gate) _beganAt ??= now;
    }

    /// <summary>Returns whether commands are waiting for this end.</summary>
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

    /// <summary>Returns false if commands should go on now.</summary>
    public bool TryAwait(TimeSpan now)
    {
        lock (_gate)
        {
            _isAwaited = _beganAt is { } beganAt && !_wasSlow && now - beganAt < SlowTime;
            return _isAwaited;
        }
    }
}
