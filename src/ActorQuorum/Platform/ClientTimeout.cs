namespace ActorQuorum.Platform;

/// <summary>
/// A timeout for a client that does not count the server's own delays. If the timer fires late, the server was paused or busy and the
/// client's bytes may be waiting unread, so the timeout is extended, up to three times.
/// </summary>
internal sealed class ClientTimeout : IDisposable
{
    private const int MaxExtensions = 3;
    private static readonly TimeSpan s_maxLateness = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan s_maxExtension = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly TimeProvider _time;
    private readonly TimeSpan _limit;
    private readonly Action? _onExpired;
    private readonly ITimer _timer;
    private long _startedAt;
    private TimeSpan _due;
    private int _extensions;
    private volatile bool _hasExpired;

    /// <summary>Starts the timeout.</summary>
    /// <param name="time">The clock.</param>
    /// <param name="limit">The time that the client is allowed.</param>
    /// <param name="onExpired">Called on a timer's thread, possibly just after <see cref="Dispose"/>.</param>
    public ClientTimeout(TimeProvider time, TimeSpan limit, Action? onExpired = null)
    {
        _time = time;
        _limit = _due = limit;
        _onExpired = onExpired;
        _startedAt = time.GetTimestamp();
        lock (_gate) _timer = time.CreateTimer(static self => ((ClientTimeout)self!).OnTimer(), this, limit, Timeout.InfiniteTimeSpan);
    }

    public bool HasExpired => _hasExpired;

    /// <summary>Restarts the full timeout.</summary>
    public void Restart()
    {
        lock (_gate)
        {
            _hasExpired = false;
            _extensions = 0;
            Schedule(_limit);
        }
    }

    public void Dispose() => _timer.Dispose();

    private void OnTimer()
    {
        lock (_gate)
        {
            var lateness = _time.GetElapsedTime(_startedAt) - _due;

            // This callback is stale, because Restart was called in the meantime.
            if (lateness < -s_maxLateness) return;
            if (lateness > s_maxLateness && _extensions++ < MaxExtensions)
            {
                Schedule(_limit < s_maxExtension ? _limit : s_maxExtension);
                return;
            }

            _hasExpired = true;
        }

        _onExpired?.Invoke();
    }

    private void Schedule(TimeSpan due)
    {
        _startedAt = _time.GetTimestamp();
        _due = due;
        _timer.Change(due, Timeout.InfiniteTimeSpan);
    }
}
