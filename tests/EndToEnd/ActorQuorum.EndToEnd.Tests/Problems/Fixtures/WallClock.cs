using ActorQuorum.Platform.Threads;

namespace ActorQuorum.EndToEnd.Tests.Problems.Fixtures;

/// <summary>Real time, with a time of day that can be wrong.</summary>
internal sealed class WallClock : TimeProvider
{
    public TimeSpan Offset { get; set; }

    public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + Offset;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        ThreadedTime.Instance.CreateTimer(callback, state, dueTime, period);
}
