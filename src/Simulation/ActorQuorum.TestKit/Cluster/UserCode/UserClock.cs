using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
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
        if (state is Task) process.Calls.OnWaiting();
        var context = ExecutionContext.Capture();
        var timer = _clock.CreateTimer(_ => process.RunAsMain(Fire), null, dueTime, period);
        return IsPeriodicTimer(state) ? new PeriodicTicks(process, timer, state) : timer;

        void Fire()
        {
            if (context is null) callback(state);
            else ExecutionContext.Run(context, callback.Invoke, state);
        }
    }

    /// <summary>
    /// The finalizer of a <see cref="PeriodicTimer"/> completes the pending wait, which would resume a killed program on the finalizer
    /// thread. To prevent that, this method marks the wait as already signalled.
    /// </summary>
    /// <param name="state">The argument of a timer's callback. Other timers are left unchanged.</param>
    public static void SuppressPendingWait(object? state)
    {
        if (IsPeriodicTimer(state)) PrivateMembers.GetField(state.GetType(), "_signaled").SetValue(state, true);
    }

    private static bool IsPeriodicTimer([NotNullWhen(true)] object? state) => state?.GetType().DeclaringType == typeof(PeriodicTimer);

    /// <summary>The timer behind a <see cref="PeriodicTimer"/>, which the finalizer of that class disposes first.</summary>
    private sealed class PeriodicTicks(UserProcess process, ITimer inner, object state) : ITimer
    {
        public bool Change(TimeSpan dueTime, TimeSpan period) => inner.Change(dueTime, period);

        public void Dispose()
        {
            // Suppress the pending wait if the process has ended, or if the finalizer is calling. Otherwise the program itself is disposing
            // its timer.
            if (process.Process.IsStopped || (!process.Host.Thread.IsCurrent && IsInFinalizer())) SuppressPendingWait(state);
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
