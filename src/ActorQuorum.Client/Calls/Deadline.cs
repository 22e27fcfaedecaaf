using System.Diagnostics;

namespace ActorQuorum.Client.Calls;

/// <summary>The time limit of a call with all its attempts.</summary>
internal readonly record struct Deadline(long StartedAt, TimeSpan Timeout)
{
    public TimeSpan Remaining =>
        Timeout - Stopwatch.GetElapsedTime(StartedAt) is { Ticks: > 0 } left ? left : TimeSpan.FromMilliseconds(1);

    public static Deadline After(TimeSpan timeout) => new(Stopwatch.GetTimestamp(), timeout);
}
