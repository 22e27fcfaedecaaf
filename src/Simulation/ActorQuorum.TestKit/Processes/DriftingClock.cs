namespace ActorQuorum.TestKit.Processes;

/// <summary>A simulated node's clock, which can run slightly faster or slower than the simulation's clock.</summary>
internal sealed class DriftingClock(Simulation simulation) : TimeProvider
{
    private const long Million = 1_000_000;
    private static readonly DateTimeOffset Epoch = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private TimeSpan _changedAt = simulation.Now;
    private TimeSpan _localAtChange = simulation.Now;

    /// <summary>The drift in parts per million; negative if the clock is slow.</summary>
    public long DriftPerMillion
    {
        get;
        set
        {
            _localAtChange = Local;
            _changedAt = simulation.Now;
            field = value;
        }
    }

    /// <summary>The error of the time of day. It does not affect timestamps or timers.</summary>
    public TimeSpan WallClockError { get; set; }

    /// <summary>The process on this machine. The clock's timers stop when that process exits.</summary>
    internal SimulatedProcess? Process { get; set; }

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    private TimeSpan Local => _localAtChange + Scale(simulation.Now - _changedAt, Million + DriftPerMillion, Million);

    public override long GetTimestamp() => Local.Ticks;

    public override DateTimeOffset GetUtcNow() => Epoch + Local + WallClockError;

    /// <summary>Converts a duration on this clock to the simulation's time.</summary>
    public TimeSpan ToVirtual(TimeSpan local) => Scale(local, Million, Million + DriftPerMillion);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var process = Process ?? throw new InvalidOperationException("cannot create a timer, because the node's process is not running");
        var timer = new ProcessTimer(() => callback(state), process);
        timer.Change(dueTime, period);
        return timer;
    }

    private static TimeSpan Scale(TimeSpan time, long numerator, long denominator) =>
        new((long)((Int128)time.Ticks * numerator / denominator));
}
