namespace ActorQuorum.Scheduling;

/// <summary>
/// The system clock with one-shot timers that fire even when the .NET thread pool is starved, as lease deadlines require. The runtime's own
/// timers need the pool, so a dedicated thread waits for the earliest timer and runs its callback on <see cref="UrgentThreads"/>.
/// </summary>
internal sealed class UrgentTime : TimeProvider
{
    private static readonly TimeSpan s_maxWait = TimeSpan.FromHours(1);

    private readonly SortedSet<UrgentTimer> _armed = new(Comparer<UrgentTimer>.Create((left, right) => left.Due.CompareTo(right.Due)));
    private long _lastNumber;
    private bool _hasThread;

    public static UrgentTime Instance { get; } = new();

    private TimeSpan Now => GetElapsedTime(0);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new UrgentTimer(this, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    private void Arm(UrgentTimer timer, TimeSpan dueTime)
    {
        timer.Due = (Now + dueTime, ++_lastNumber);
        _armed.Add(timer);
        if (!_hasThread) new Thread(Run) { IsBackground = true, Name = "actorquorum deadlines" }.UnsafeStart();
        _hasThread = true;
        if (_armed.Min == timer) Monitor.Pulse(_armed);
    }

    private void Run()
    {
        lock (_armed)
        {
            while (_armed.Min is { } next)
            {
                var wait = next.Due.At - Now;
                if (wait > TimeSpan.Zero)
                {
                    Monitor.Wait(_armed, (int)Math.Ceiling(Math.Min(wait.TotalMilliseconds, s_maxWait.TotalMilliseconds)));
                    continue;
                }

                _armed.Remove(next);
                UrgentThreads.Run(next.Callback);
            }

            _hasThread = false;
        }
    }

    private sealed class UrgentTimer(UrgentTime time, Action callback) : ITimer
    {
        private bool _isDisposed;

        public Action Callback => callback;

        /// <summary>The due time, and a sequence number that orders timers with the same due time.</summary>
        public (TimeSpan At, long Number) Due { get; set; }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            ArgumentOutOfRangeException.ThrowIfNotEqual(period, Timeout.InfiniteTimeSpan);
            lock (time._armed)
            {
                time._armed.Remove(this);
                if (!_isDisposed && dueTime != Timeout.InfiniteTimeSpan) time.Arm(this, dueTime);
                return !_isDisposed;
            }
        }

        public void Dispose()
        {
            lock (time._armed)
            {
                _isDisposed = true;
                time._armed.Remove(this);
            }
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }
    }
}
