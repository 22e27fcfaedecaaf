using ActorQuorum.Scheduling;

namespace ActorQuorum.Tests;

internal static class Delays
{
    /// <summary>Waits in the virtual time of the simulated program that calls it.</summary>
    public static Task PassAsync(double seconds, CancellationToken stop = default) =>
        Task.Delay(TimeSpan.FromSeconds(seconds), Scheduler.Time, stop);
}
