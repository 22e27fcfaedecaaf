using System.Reflection;

namespace ActorQuorum.TestKit.Runtime;

/// <summary>Moves the timeout of a <see cref="CancellationTokenSource"/> that a library has created to the virtual clock.</summary>
/// <remarks>
/// The runtime's event for a new timer carries only the timer's hash code, so this class searches .NET's timer queues for that timer. It
/// then replaces the source's timer, which makes the source behave as if it had been constructed with the virtual clock.
/// </remarks>
internal static class RealTimers
{
    private static readonly Type s_queue = Type.GetType("System.Threading.TimerQueue", throwOnError: true)!;
    private static readonly Type s_timer = Type.GetType("System.Threading.TimerQueueTimer", throwOnError: true)!;
    private static readonly object[] s_queues = (object[])PrivateMembers.GetField(s_queue, "<Instances>k__BackingField").GetValue(null)!;
    private static readonly FieldInfo s_lock = PrivateMembers.GetField(s_queue, "<SharedLock>k__BackingField");
    private static readonly FieldInfo s_next = PrivateMembers.GetField(s_timer, "_next");
    private static readonly FieldInfo s_state = PrivateMembers.GetField(s_timer, "_state");
    private static readonly FieldInfo s_dueTimeMs = PrivateMembers.GetField(s_timer, "_dueTime");
    private static readonly FieldInfo s_timerOfSource = PrivateMembers.GetField(typeof(CancellationTokenSource), "_timer");

    private static readonly FieldInfo[] s_lists =
        [PrivateMembers.GetField(s_queue, "_shortTimers"), PrivateMembers.GetField(s_queue, "_longTimers")];

    /// <summary>Returns false if the timer has already fired or was disposed.</summary>
    public static bool TryMoveTo(TimeProvider time, StartedTimer started)
    {
        if (Find(started) is not { } timer || s_state.GetValue(timer) is not CancellationTokenSource source) return false;
        timer.Dispose();
        var dueTime = TimeSpan.FromMilliseconds(started.DueTimeMs);
        s_timerOfSource.SetValue(source, time.CreateTimer(_ => source.Cancel(), null, dueTime, Timeout.InfiniteTimeSpan));
        return true;
    }

    private static ITimer? Find(StartedTimer started)
    {
        foreach (var queue in s_queues)
        {
            lock ((Lock)s_lock.GetValue(queue)!)
            {
                foreach (var list in s_lists)
                    for (var timer = list.GetValue(queue); timer is not null; timer = s_next.GetValue(timer))
                        if (timer.GetHashCode() == started.HashCode && (uint)s_dueTimeMs.GetValue(timer)! == started.DueTimeMs)
                            return (ITimer)timer;
            }
        }

        return null;
    }
}

/// <summary>Identifies a real timer, as the runtime's event describes it.</summary>
internal readonly record struct StartedTimer(long HashCode, int DueTimeMs);
