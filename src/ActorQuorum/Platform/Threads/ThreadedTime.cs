namespace ActorQuorum.Platform.Threads;

/// <summary>
/// The state object of a periodic timer can implement this, so that <see cref="ThreadedTime"/> skips ticks while there is nothing to do.
/// </summary>
internal interface ISkipsTicks
{
    /// <summary>Called after each tick. Returns how many of the following ticks to skip.</summary>
    int CountNeedlessTicks();
}

/// <summary>
/// A <see cref="TimeProvider"/> for the system clock that gives each periodic timer a dedicated thread. The runtime's timers wake two
/// threads several times per tick, which would cost a fifth of an idle node's CPU time. If a callback wakes the actors'
/// <see cref="EventLoop"/>, the timer's thread also runs that loop briefly ("lending"), which saves waking another thread.
/// </summary>
internal sealed class ThreadedTime : TimeProvider
{
    public static ThreadedTime Instance { get; } = new();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        dueTime == period && period > TimeSpan.Zero
            ? new ThreadTimer(callback, state, period).Start()
            : base.CreateTimer(callback, state, dueTime, period);

    private sealed class ThreadTimer(TimerCallback callback, object? state, TimeSpan interval) : ITimer
    {
        private readonly object _gate = new();
        private bool _isDisposed;

        public ThreadTimer Start()
        {
            new Thread(Run) { IsBackground = true, Name = "actorquorum timer" }.Start();
            return this;
        }

        public bool Change(TimeSpan dueTime, TimeSpan period) => throw new NotSupportedException("The period of this timer cannot change.");

        public void Dispose()
        {
            lock (_gate)
            {
                _isDisposed = true;
                Monitor.PulseAll(_gate);
            }
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }

        private void Run()
        {
            var started = Instance.GetTimestamp();
            var next = interval;
            EventLoop? loop = null;
            while (WaitUntil(started, next))
            {
                EventLoop.Lend();
                callback(state);

                // Remember the loop that the callback wakes, and move it to a dedicated thread if a blocked thread pool is not running it.
                (loop ??= EventLoop.Woken)?.LeaveBlockedPool();
                EventLoop.EndLending();

                // Tick at a fixed rate, but skip the ticks that a busy machine missed.
                next += interval * (1 + ((state as ISkipsTicks)?.CountNeedlessTicks() ?? 0));
                var now = Instance.GetElapsedTime(started);
                if (next < now) next = now;
            }
        }

        /// <returns>False if the timer was disposed.</returns>
        private bool WaitUntil(long started, TimeSpan due)
        {
            lock (_gate)
            {
                // Round up. Monitor.Wait truncates to whole milliseconds, which would turn the last millisecond into a busy loop.
                while (!_isDisposed && due - Instance.GetElapsedTime(started) is { Ticks: > 0 } wait)
                    Monitor.Wait(_gate, (int)Math.Ceiling(wait.TotalMilliseconds));

                return !_isDisposed;
            }
        }
    }
}
