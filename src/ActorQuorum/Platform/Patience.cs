namespace ActorQuorum.Platform;

/// <summary>
/// A time limit for a client. If the timer itself is late, then the server was paused or busy, and the client's bytes may be waiting
/// unseen. The client then gets more time, because the server's own delay must not count against it.
/// </summary>
internal sealed class Patience : IDisposable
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

    /// <param name="time">The clock.</param>
    /// <param name="limit">The client's time.</param>
    /// <param name="onExpired">Called on a timer's thread, possibly just after <see cref="Dispose"/>.</param>
    public Patience(TimeProvider time, TimeSpan limit, Action? onExpired = null)
    {
        _time = time;
        _limit = _due = limit;
        _onExpired = onExpired;
        _startedAt = time.GetTimestamp();
        lock (_gate) _timer = time.CreateTimer(static self => ((Patience)self!).OnTimer(), this, limit, Timeout.InfiniteTimeSpan);
    }

    public bool HasExpired => _hasExpired;

    /// <summary>Gives the client its whole time again.</summary>
    public void Restart()
    {
        lock (_gate)
        {
            _hasExpired = false;
            _extensions = 0;
            Wait(_limit);
        }
    }

    public void Dispose() => _timer.Dispose();

    private void OnTimer()
    {
        lock (_gate)
        {
            var lateness = _time.GetElapsedTime(_startedAt) - _due;

            // A restart has overtaken this call.
            if (lateness < -s_maxLateness) return;
            if (lateness > s_maxLateness && _extensions++ < MaxExtensions)
            {
                Wait(_limit < s_maxExtension ? _limit : s_maxExtension);
                return;
            }

            _hasExpired = true;
        }

        _onExpired?.Invoke();
    }

    private void Wait(TimeSpan due)
    {
        _startedAt = _time.GetTimestamp();
        _due = due;
        _timer.Change(due, Timeout.InfiniteTimeSpan);
    }
}
