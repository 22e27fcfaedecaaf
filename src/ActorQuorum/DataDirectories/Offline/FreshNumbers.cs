using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.DataDirectories.Offline;

/// <summary>
/// Chooses the revision and the Raft term at which a restored or recovered cluster continues, so that it never reuses numbers that clients
/// have already seen, for example as fencing tokens.
/// </summary>
/// <remarks>
/// The data does not show which numbers were used after it was saved, perhaps by an earlier restore of the same backup. But the wall clock
/// advances faster than any cluster, so the revision jumps to the Unix time in microseconds, and the term to that in milliseconds. If the
/// clock is implausible, both rise by a large fixed amount instead (docs/reference/key-value-store.md, "Skipped revisions").
/// </remarks>
/// <param name="now">The time on this machine.</param>
/// <param name="savedAt">When the backup was saved, or null if the data comes from a data directory.</param>
internal sealed class FreshNumbers(DateTimeOffset now, DateTimeOffset? savedAt = null)
{
    private static readonly DateTimeOffset s_earliest = new(2020, 1, 1, 0, 0, 0, TimeSpan.Zero);

    // Up to this time, a revision is less than half of 2^53. JavaScript cannot represent larger numbers exactly.
    private static readonly DateTimeOffset s_latest = new(2100, 1, 1, 0, 0, 0, TimeSpan.Zero);

    /// <summary>The minimum increment, expressed as a time: 10^12 revisions, or 10^9 terms.</summary>
    private static readonly TimeSpan s_minFallback = TimeSpan.FromSeconds(1_000_000);
    private static readonly TimeSpan s_maxAge = TimeSpan.FromDays(365);

    /// <summary>
    /// Fixed increments that ignore the clock, for members that are restored on different machines and must choose the same numbers.
    /// </summary>
    public static FreshNumbers WithoutClock => new(DateTimeOffset.UnixEpoch);

    /// <summary>The lowest numbers that a clock can give.</summary>
    public static FreshNumbers Earliest => new(s_earliest);

    /// <summary>
    /// The jump for the revision: a target from the clock, and the increment to use if the number is already beyond that target.
    /// </summary>
    public NumberSkip Revision => CreateSkip(TimeSpan.TicksPerMicrosecond);

    public NumberSkip Term => CreateSkip(TimeSpan.TicksPerMillisecond);

    /// <summary>A message for the operator if the clock is implausible or earlier than the backup; otherwise null.</summary>
    public string? ClockWarning => IsInRange(now) && !(savedAt > now)
        ? null
        : $"This machine's clock shows {now:u}, which is {(IsInRange(now) ? $"before the backup of {savedAt:u}" : "implausible")}. "
            + "The new cluster's revisions and terms may be lower than those of an earlier restore or recovery. "
            + "If the cluster was restored or recovered before, correct the clock and create the cluster again.";

    private static bool IsInRange(DateTimeOffset time) => time >= s_earliest && time < s_latest;

    private NumberSkip CreateSkip(long ticksPerUnit)
    {
        if (!IsInRange(now)) return new(0, s_minFallback.Ticks / ticksPerUnit);

        // Add the backup's age to the minimum increment, so that a second restore skips further than the first even if the numbers are
        // ahead of the clock.
        var ageTicks = savedAt is { } saved ? Math.Clamp((now - saved).Ticks, 0, s_maxAge.Ticks) : 0;
        return new((now - DateTimeOffset.UnixEpoch).Ticks / ticksPerUnit, (s_minFallback.Ticks + ageTicks) / ticksPerUnit);
    }
}
