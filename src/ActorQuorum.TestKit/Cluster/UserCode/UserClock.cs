using System.Diagnostics;
using System.Reflection;
using ActorQuorum.TestKit.Runtime;

namespace ActorQuorum.TestKit.Cluster.UserCode;

/// <summary>A process's clock for users' code. Its timers keep their caller's context, and an async callback can fail the test.</summary>
internal sealed class UserClock(UserProcess process) : TimeProvider
{
    private readonly TimeProvider _clock = process.Process.Clock;

    public override long TimestampFrequency => _clock.TimestampFrequency;

    public override TimeZoneInfo LocalTimeZone => TimeZoneInfo.Utc;

    public override long GetTimestamp() => _clock.GetTimestamp();

    public override DateTimeOffset GetUtcNow() => _clock.GetUtcNow();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(dueTime, Timeout.InfiniteTimeSpan);
        var context = ExecutionContext.Capture();
        var timer = _clock.CreateTimer(_ => process.RunAsMain(Fire), null, dueTime, period);
        return state?.GetType().DeclaringType == typeof(PeriodicTimer) ? new PeriodicTicks(process, timer, state) : timer;

        void Fire()
        {
            if (context is null) callback(state);
            else ExecutionContext.Run(context, callback.Invoke, state);
        }
    }

    /// <summary>
    /// The timer behind a <see cref="PeriodicTimer"/>, whose finalizer disposes this timer and then completes the pending wait. That would
    /// resume a killed program on the finalizer's thread, so the wait is marked as already completed.
    /// </summary>
    private sealed class PeriodicTicks(UserProcess process, ITimer inner, object state) : ITimer
    {
        private readonly FieldInfo _isSignaled = PrivateMembers.GetField(state.GetType(), "_signaled");

        public bool Change(TimeSpan dueTime, TimeSpan period) => inner.Change(dueTime, period);

        public void Dispose()
        {
            if (process.Process.IsStopped || (!process.Host.Thread.IsCurrent && IsInFinalizer())) _isSignaled.SetValue(state, true);
            else inner.Dispose();

            static bool IsInFinalizer() => new StackTrace().GetFrames().Any(frame => frame.GetMethod()?.Name == "Finalize");
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
