using ActorQuorum.TestKit.Runtime;

namespace ActorQuorum.TestKit.Cluster.UserCode;

/// <summary>
/// Fires the <see cref="RealTimer"/>s of one simulated program (application process) in virtual time, so that code which calls
/// <c>Task.Delay</c> without a <see cref="TimeProvider"/> runs unchanged.
/// </summary>
internal sealed class CapturedTimers(UserProcess process) : IDisposable
{
    private readonly List<RealTimer> _startedInStep = [];
    private readonly HashSet<RealTimer> _held = [];

    public void OnStarted(StartedTimer started) => _startedInStep.Add(new(started));

    public void EndStep()
    {
        foreach (var timer in _startedInStep)
        {
            var earlyTick = timer.Hold();
            _held.Add(timer);
            process.Process.After(timer.DueTime, () => Tick(timer, earlyTick));
        }

        _startedInStep.Clear();
    }

    public void Dispose()
    {
        foreach (var timer in _held)
        {
            UserClock.SuppressPendingWait(timer.State);
            timer.Dispose();
        }

        _held.Clear();
    }

    private void Tick(RealTimer timer, PoolGuest? earlyTick)
    {
        if (timer.Period > TimeSpan.Zero && timer.IsHeld) process.Process.After(timer.Period, () => Tick(timer, earlyTick: null));
        else _held.Remove(timer);
        if (earlyTick is not null) process.Threads.Admit(earlyTick);
        else if (timer.IsHeld) timer.Fire();
    }
}
