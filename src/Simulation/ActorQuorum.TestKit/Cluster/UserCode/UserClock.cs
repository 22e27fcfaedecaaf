using System.Diagnostics;
using System.Reflection;
using ActorQuorum.TestKit.Runtime;

namespace ActorQuorum.TestKit.Cluster.UserCode;

/// <summary>
/// The virtual <see cref="TimeProvider"/> that a user's code gets in a simulated process. Like real timers, its timers flow the creator's
/// <see cref="ExecutionContext"/>. Callbacks run in the process's synchronization context, so that an exception from an async callback
/// fails the test.
/// </summary>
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
    /// The timer behind a <see cref="PeriodicTimer"/>. The finalizer of that class disposes this timer and then completes the pending wait,
    /// which would resume a killed program on the finalizer thread. To prevent that, <see cref="Dispose"/> marks the wait as already
    /// signalled.
    /// </summary>
    private sealed class PeriodicTicks(UserProcess process, ITimer inner, object state) : ITimer
    {
        private readonly FieldInfo _isSignaled = PrivateMembers.GetField(state.GetType(), "_signaled");

        public bool Change(TimeSpan dueTime, TimeSpan period) => inner.Change(dueTime, period);

        public void Dispose()
        {
            // Suppress the pending wait if the process has ended, or if the finalizer is calling. Otherwise the program itself is disposing
            // its timer.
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
