using System.Globalization;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Client.Calls;

/// <summary>The time limit of a call, including all its retries.</summary>
/// <param name="StartedAt">A timestamp of the scheduler's clock.</param>
/// <param name="Timeout">The time allowed from then on.</param>
internal readonly record struct Deadline(long StartedAt, TimeSpan Timeout)
{
    public TimeSpan Elapsed => Scheduler.Time.GetElapsedTime(StartedAt);

    /// <summary>The time left, or one millisecond after the deadline, so that it is always a valid timeout.</summary>
    public TimeSpan Remaining => Timeout - Elapsed is { Ticks: > 0 } left ? left : TimeSpan.FromMilliseconds(1);

    public static Deadline After(TimeSpan timeout) => new(Scheduler.Time.GetTimestamp(), timeout);

    public static string Format(TimeSpan time) =>
        $"{time.TotalSeconds.ToString(time.TotalSeconds < 1 ? "0.###" : "0.#", CultureInfo.InvariantCulture)} s";
}
