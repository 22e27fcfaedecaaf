namespace ActorQuorum.TestKit.Processes;

/// <summary>
/// A timer of a <see cref="DriftingClock"/>. It fires in virtual time as a step of its simulated process, so it is delayed by a pause and
/// cancelled by a crash. Each change increments a version, which invalidates the callbacks that are already scheduled.
/// </summary>
internal sealed class ProcessTimer(Action callback, SimulatedProcess process) : ITimer
{
    private TimeSpan _period;
    private int _version;
    private bool _isDisposed;

    public bool Change(TimeSpan dueTime, TimeSpan period)
    {
        if (_isDisposed) return false;
        _period = period;
        var version = ++_version;
        if (dueTime != Timeout.InfiniteTimeSpan) FireAfter(dueTime, version);
        return true;
    }

    public void Dispose()
    {
        _isDisposed = true;
        _version++;
    }

    public ValueTask DisposeAsync()
    {
        Dispose();
        return ValueTask.CompletedTask;
    }

    private void FireAfter(TimeSpan delay, int version) => process.After(process.Clock.ToVirtual(delay), () =>
    {
        if (version != _version) return;
        process.Trace(TraceKind.Timer);
        callback();
        if (_period > TimeSpan.Zero) FireAfter(_period, version);
    });
}
