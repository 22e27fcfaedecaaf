using System.Collections.Concurrent;
using Microsoft.Extensions.Time.Testing;

namespace ActorQuorum.Tests.Support;

/// <summary>A fake clock that also shows which timers wait, and can let time pass without firing them.</summary>
internal sealed class ManualTime() : FakeTimeProvider(DateTimeOffset.UnixEpoch)
{
    private readonly ConcurrentDictionary<ListedTimer, DateTimeOffset> _dueAt = [];
    private long _pausedTicks;

    /// <summary>The time left on each timer.</summary>
    public IReadOnlyList<TimeSpan> Waiting => [.. _dueAt.Select(timer => timer.Value - GetUtcNow()).Order()];

    private TimeSpan Paused => new(Interlocked.Read(ref _pausedTicks));

    public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + Paused;

    public override long GetTimestamp() => (GetUtcNow() - DateTimeOffset.UnixEpoch).Ticks;

    /// <summary>Advances the clock as if the process had been paused. Timers that become due fire with the next advance.</summary>
    public void Pause(TimeSpan time) => Interlocked.Add(ref _pausedTicks, time.Ticks);

    public new void Advance(TimeSpan by) => base.Advance(by + new TimeSpan(Interlocked.Exchange(ref _pausedTicks, 0)));

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new ListedTimer(this, () => callback(state));
        timer.Inner = base.CreateTimer(_ => timer.Fire(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        timer.Change(dueTime, period);
        return timer;
    }

    private sealed class ListedTimer(ManualTime time, Action callback) : ITimer
    {
        private TimeSpan _period;

        public ITimer Inner { get; set; } = null!;

        public void Fire()
        {
            if (_period > TimeSpan.Zero) time._dueAt[this] = time.GetUtcNow() + _period;
            else time._dueAt.TryRemove(this, out _);
            callback();
        }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            _period = period;
            time._dueAt.TryRemove(this, out _);
            if (dueTime == Timeout.InfiniteTimeSpan) return Inner.Change(dueTime, period);

            // A test may advance the clock as soon as it sees the timer, so that must be running by then.
            var dueAt = time.GetUtcNow() + dueTime;
            var isChanged = Inner.Change(dueTime + time.Paused, period);
            if (isChanged && dueAt > time.GetUtcNow()) time._dueAt[this] = dueAt;
            return isChanged;
        }

        public void Dispose()
        {
            Inner.Dispose();
            time._dueAt.TryRemove(this, out _);
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
