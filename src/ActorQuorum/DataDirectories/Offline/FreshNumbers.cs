using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.DataDirectories.Offline;

/// <summary>
/// Chooses the revision and the Raft term at which a restored or recovered cluster continues, so that it never reuses numbers that clients
/// have already seen, for example as fencing tokens.
/// </summary>
/// <remarks>
/// The data does not show which numbers were used after it was saved, perhaps by an earlier restore of the same backup. But the wall clock
/// advances faster than a cluster, so both numbers jump to a count of clock ticks. If the clock is implausible, they rise by a large fixed
/// amount instead (docs/reference/key-value-store.md, "Skipped revisions").
/// </remarks>
/// <param name="now">The time on this machine.</param>
/// <param name="savedAt">When the backup was saved, or null if the data comes from a data directory.</param>
internal sealed class FreshNumbers(DateTimeOffset now, DateTimeOffset? savedAt = null)
{
    /// <summary>A revision from this one on is far beyond <see cref="s_revisionClock"/>, and follows the large clock.</summary>
    private const long MinLargeRevision = 1_000_000_000_000_000;

    /// <summary>
    /// The number of revisions that a running cluster skips if its revision is ahead of the clock. The clock catches up in three hours.
    /// </summary>
    private const long RevisionsAheadOfClock = 1_000_000_000;

    /// <summary>How far rounding, or another member's clock, can put a recent jump ahead of this clock: five seconds.</summary>
    private const long MaxRevisionsOfRecentJump = 500_000;

    /// <summary>The number of revisions that a cluster skips right after another jump: half a second.</summary>
    private const long RevisionsAfterRecentJump = 50_000;

    /// <summary>
    /// Counts 100,000 revisions per second, and stays below 10^14 until 2056. Lua clients write numbers with only 14 digits.
    /// </summary>
    private static readonly Clock s_revisionClock = new(new(2025, 1, 1, 0, 0, 0, TimeSpan.Zero), TimeSpan.FromMicroseconds(10));

    /// <summary>Stored revisions can be Unix times in microseconds, and must keep rising.</summary>
    private static readonly Clock s_largeRevisionClock = new(DateTimeOffset.UnixEpoch, TimeSpan.FromMicroseconds(1));
    private static readonly Clock s_termClock = new(DateTimeOffset.UnixEpoch, TimeSpan.FromMilliseconds(1));

    private static readonly DateTimeOffset s_earliest = new(2025, 7, 1, 0, 0, 0, TimeSpan.Zero);

    // Up to this time, a large revision is less than half of 2^53. JavaScript cannot represent larger numbers exactly.
    private static readonly DateTimeOffset s_latest = new(2100, 1, 1, 0, 0, 0, TimeSpan.Zero);

    /// <summary>The minimum increment, expressed as a time: 10^11 revisions, or 10^9 terms.</summary>
    private static readonly TimeSpan s_minFallback = TimeSpan.FromSeconds(1_000_000);
    private static readonly TimeSpan s_maxAge = TimeSpan.FromDays(365);

    /// <summary>
    /// Fixed increments that ignore the clock, for members that are restored on different machines and must choose the same numbers.
    /// </summary>
    public static FreshNumbers WithoutClock => new(DateTimeOffset.UnixEpoch);

    /// <summary>The lowest numbers that a clock can give.</summary>
    public static FreshNumbers Earliest => new(s_earliest);

    public NumberSkip Term => CreateSkip(s_termClock);

    /// <summary>A message for the operator if the clock is implausible or earlier than the backup; otherwise null.</summary>
    public string? ClockWarning => IsInRange(now) && !(savedAt > now)
        ? null
        : $"This machine's clock shows {now:u}, which is {(IsInRange(now) ? $"before the backup of {savedAt:u}" : "implausible")}. "
            + "The new cluster's revisions and terms may be lower than those of an earlier restore or recovery. "
            + "If the cluster was restored or recovered before, correct the clock and create the cluster again.";

    /// <summary>Returns a lower bound for the revision after these entries. Only the commands that skip revisions count.</summary>
    public static long FindReachedRevision(long revision, IEnumerable<Entry> entries)
    {
        foreach (var entry in entries)
        {
            if (entry.Kind == EntryKind.Command && Command.TryDecode(entry.Payload, out var kind, out var request)
                && kind == CommandKind.SkipRevisions && SkipRevisionsCommand.Read(request.Span, out var skip) is null)
                revision = Math.Max(revision, Math.Max(skip.Target, skip.Fallback));
        }

        return revision;
    }

    /// <summary>
    /// Returns the jump from a revision, of which only the magnitude matters: a target from the clock, and the increment to use if the
    /// revision is already beyond that target.
    /// </summary>
    public NumberSkip SkipFrom(long revision) => CreateSkip(revision < MinLargeRevision ? s_revisionClock : s_largeRevisionClock);

    /// <summary>Like <see cref="SkipFrom"/>, but with a small increment, so that repeated jumps stay close to the clock.</summary>
    /// <remarks>
    /// When a leader fails right after its jump, its successor jumps again before the clock has reached the first target. Adding the
    /// increment would put the cluster hours ahead of the clock, and a rollback during those hours would lower its fencing tokens.
    /// </remarks>
    public NumberSkip SkipWhileRunning(long revision)
    {
        var skip = SkipFrom(revision);
        if (!IsInRange(now)) return skip;
        var isFarAhead = revision - skip.Target > MaxRevisionsOfRecentJump;
        return new(isFarAhead ? skip.Target : Math.Max(skip.Target, revision + RevisionsAfterRecentJump), RevisionsAheadOfClock);
    }

    private static bool IsInRange(DateTimeOffset time) => time >= s_earliest && time < s_latest;

    private NumberSkip CreateSkip(Clock clock)
    {
        if (!IsInRange(now)) return new(0, clock.Count(s_minFallback));

        // Add the backup's age to the minimum increment, so that a second restore skips further than the first even if the numbers are
        // ahead of the clock.
        var age = TimeSpan.FromTicks(savedAt is { } saved ? Math.Clamp((now - saved).Ticks, 0, s_maxAge.Ticks) : 0);
        return new(clock.Count(now - clock.Start), clock.Count(s_minFallback + age));
    }

    private readonly record struct Clock(DateTimeOffset Start, TimeSpan Tick)
    {
        public long Count(TimeSpan duration) => duration.Ticks / Tick.Ticks;
    }
}
