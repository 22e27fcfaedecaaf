using ActorQuorum.Scheduling;

namespace ActorQuorum.RoleScripting;

/// <summary>
/// The delay between winning an election and starting leader-only work, such as the on-leader script. It gives a partitioned former leader
/// time to step down and stop its own work.
/// </summary>
internal static class LeaderDelay
{
    private const int MaxWaits = 3;

    /// <summary>How long a partitioned former leader can take to notice that it has lost leadership.</summary>
    public static TimeSpan For(int members, TimeSpan electionTimeout) => members > 1 ? electionTimeout * 2 : TimeSpan.Zero;

    /// <summary>
    /// Waits for the delay, and repeats the wait if it took much longer than planned, because the process was then paused and needs time to
    /// learn of a newer leader.
    /// </summary>
    public static async Task WaitAsync(TimeSpan delay, TimeProvider time, CancellationToken leadership)
    {
        for (var i = 0; i < MaxWaits && delay > TimeSpan.Zero; i++)
        {
            var start = time.GetTimestamp();
            await Task.Delay(delay, time, leadership).AnyContext();
            if (time.GetElapsedTime(start) < delay * 1.5) break;
        }

        leadership.ThrowIfCancellationRequested();
    }
}
