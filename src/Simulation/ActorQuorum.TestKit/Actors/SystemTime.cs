using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Actors;

/// <summary>
/// The <see cref="TimeProvider"/> that <see cref="ActorSimulation"/> gives to user code. It delegates to the virtual clock of whichever
/// simulated system is running, so one instance can be shared by all systems. Timers are cancelled when that system's process exits.
/// </summary>
internal sealed class SystemTime(Simulation simulation) : TimeProvider
{
    private readonly DriftingClock _testClock = new(simulation);

    public override long TimestampFrequency => Clock.TimestampFrequency;

    public override TimeZoneInfo LocalTimeZone => TimeZoneInfo.Utc;

    private DriftingClock Clock => SimulatedProcess.Running?.Clock ?? _testClock;

    public override long GetTimestamp() => Clock.GetTimestamp();

    public override DateTimeOffset GetUtcNow() => Clock.GetUtcNow();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        Clock.CreateTimer(callback, state, dueTime, period);
}
