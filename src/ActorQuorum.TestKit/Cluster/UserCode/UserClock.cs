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
        return _clock.CreateTimer(_ => process.RunAsMain(Fire), null, dueTime, period);

        void Fire()
        {
            if (context is null) callback(state);
            else ExecutionContext.Run(context, callback.Invoke, state);
        }
    }
}
