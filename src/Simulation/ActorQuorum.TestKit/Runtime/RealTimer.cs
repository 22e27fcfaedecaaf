using System.Reflection;

namespace ActorQuorum.TestKit.Runtime;

/// <summary>Identifies a real timer, as the runtime's event describes it. The period is zero for a timer that fires once.</summary>
internal readonly record struct StartedTimer(long HashCode, int DueTimeMs, int PeriodMs);

/// <summary>
/// Takes a timer that a simulated application has started on the real clock, as <c>Task.Delay</c> does, so that the simulation decides
/// when it fires.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>The runtime's event carries only the timer's hash code, and is raised before the timer is queued. So <see cref="Hold"/> searches
/// .NET's timer queues after the step, and postpones the timer by several weeks.</item>
/// <item>Each held timer gets a different due time. If the application changes or disposes the timer, that time disappears.</item>
/// <item>A short timer can fire before the step has ended. Its pool thread then waits as a <see cref="PoolGuest"/>, and delivers the first
/// tick at the virtual due time, so that the run is the same whichever thread was faster.</item>
/// </list>
/// </remarks>
internal sealed class RealTimer : IDisposable
{
    private const uint FirstHeldDueTimeMs = 1u << 31;
    private const uint HeldDueTimes = 1u << 30;

    /// <summary>How long a timer that has left its queue may take to reach a pool thread, in real time.</summary>
    private static readonly TimeSpan s_maxDispatchTime = TimeSpan.FromSeconds(2);

    private static readonly Type s_queue = Type.GetType("System.Threading.TimerQueue", throwOnError: true)!;
    private static readonly Type s_timer = Type.GetType("System.Threading.TimerQueueTimer", throwOnError: true)!;
    private static readonly object[] s_queues = (object[])PrivateMembers.GetField(s_queue, "<Instances>k__BackingField").GetValue(null)!;
    private static readonly FieldInfo s_lock = PrivateMembers.GetField(s_queue, "<SharedLock>k__BackingField");
    private static readonly FieldInfo s_next = PrivateMembers.GetField(s_timer, "_next");
    private static readonly FieldInfo s_state = PrivateMembers.GetField(s_timer, "_state");
    private static readonly FieldInfo s_dueTimeMs = PrivateMembers.GetField(s_timer, "_dueTime");

    private static readonly FieldInfo[] s_lists =
        [PrivateMembers.GetField(s_queue, "_shortTimers"), PrivateMembers.GetField(s_queue, "_longTimers")];

    private static uint s_count;

    private readonly StartedTimer _started;
    private readonly long _startedAtMs = Environment.TickCount64;
    private readonly uint _heldDueTimeMs = FirstHeldDueTimeMs + (Interlocked.Increment(ref s_count) % HeldDueTimes);
    private readonly PoolGuest _guest;
    private volatile ITimer? _timer;
    private volatile bool _wasHeldInTime;

    public RealTimer(StartedTimer started)
    {
        _started = started;
        _guest = PoolGuest.Expect(started.HashCode, onArrived: Postpone);
    }

    public TimeSpan DueTime => TimeSpan.FromMilliseconds((uint)_started.DueTimeMs);

    public TimeSpan Period => TimeSpan.FromMilliseconds(_started.PeriodMs);

    /// <summary>The argument of the timer's callback, or null.</summary>
    public object? State => _timer is { } timer ? s_state.GetValue(timer) : null;

    /// <summary>Whether the application has neither changed nor disposed the timer.</summary>
    public bool IsHeld => _timer is { } timer && (uint)s_dueTimeMs.GetValue(timer)! == _heldDueTimeMs;

    /// <summary>Keeps the timer from firing. Call it after the step that has started the timer.</summary>
    /// <returns>The pool thread that delivers the first tick if the timer has already fired, and otherwise null.</returns>
    public PoolGuest? Hold()
    {
        Postpone();
        var mayHaveFired = !_wasHeldInTime && Environment.TickCount64 - _startedAtMs >= (uint)_started.DueTimeMs;
        if (mayHaveFired && _guest.WaitForThread(s_maxDispatchTime)) return _guest;
        _guest.Dismiss();
        return null;
    }

    /// <summary>Runs the timer's callback on this thread.</summary>
    public void Fire()
    {
        if (_started.PeriodMs == 0) _timer!.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        ((IThreadPoolWorkItem)_timer!).Execute();
    }

    /// <summary>Removes the timer from .NET's queue, which would keep the simulation in memory.</summary>
    public void Dispose()
    {
        if (IsHeld) _timer!.Dispose();
    }

    private void Postpone()
    {
        foreach (var queue in s_queues)
        {
            lock ((Lock)s_lock.GetValue(queue)!)
            {
                if (s_lists.Select(list => Find(list.GetValue(queue))).OfType<ITimer>().FirstOrDefault() is not { } timer) continue;

                // A periodic timer stays in its queue after a tick, and is then due within one period.
                var dueTimeMs = (uint)s_dueTimeMs.GetValue(timer)!;
                _wasHeldInTime = dueTimeMs == 0 || dueTimeMs > _started.PeriodMs;
                timer.Change(TimeSpan.FromMilliseconds(_heldDueTimeMs), Timeout.InfiniteTimeSpan);
                _timer = timer;
                return;
            }
        }
    }

    private ITimer? Find(object? first)
    {
        for (var timer = first; timer is not null; timer = s_next.GetValue(timer))
        {
            if (timer.GetHashCode() != _started.HashCode) continue;
            var dueTimeMs = (uint)s_dueTimeMs.GetValue(timer)!;
            if (dueTimeMs == (uint)_started.DueTimeMs || dueTimeMs <= _started.PeriodMs) return (ITimer)timer;
        }

        return null;
    }
}
