using System.Collections.Immutable;
using ActorQuorum.Durability.Snapshots;

namespace ActorQuorum.StateMachine.Mvcc;

/// <summary>Revisions that were skipped after a restore, because they may have been used for writes that the backup lacks.</summary>
/// <param name="Before">The last revision before the gap.</param>
/// <param name="After">The first revision after the gap. It has no changes.</param>
internal readonly record struct RevisionGap(long Before, long After)
{
    public long Length => After - Before - 1;

    /// <summary>
    /// Whether the gap may have been added only because the data directory was moved, which looks like a restore but loses no writes. Such
    /// a gap has a marker in the low bits of its end or of its size (see <see cref="NumberSkip.MarkAsMove"/>).
    /// </summary>
    public bool MayBeMove => NumberSkip.HasMoveMarker(After) || NumberSkip.HasMoveMarker(After - Before);
}

/// <summary>
/// The immutable list of revision ranges that the store has skipped after restores, oldest first. Watches and compactions consult it,
/// because a revision in a gap may refer to history that was lost.
/// </summary>
internal sealed class RevisionGaps(ImmutableArray<RevisionGap> all)
{
    public const int MaxCount = 64;

    public static RevisionGaps None { get; } = new([]);

    public ImmutableArray<RevisionGap> All => all;

    /// <summary>Reads the gaps of a state with the given revision and compacted revision.</summary>
    public static RevisionGaps ReadFrom(ISnapshotSource source, long revision, long compacted)
    {
        var count = source.ReadNumber();
        if (count > MaxCount) throw source.CorruptionError($"it has {count} gaps in its revisions, but the limit is {MaxCount}");
        var gaps = new RevisionGap[count];
        var earliest = Math.Max(compacted, 1);
        foreach (ref var gap in gaps.AsSpan())
        {
            gap = new(source.ReadNumber(), source.ReadNumber());
            if (gap.Before < earliest || gap.Length < 1 || gap.After > revision)
                throw source.CorruptionError($"it cannot have a gap between the revisions {gap.Before} and {gap.After}");
            earliest = gap.After;
        }

        return new([.. gaps]);
    }

    public void WriteTo(ISnapshotSink sink)
    {
        sink.WriteNumber(All.Length);
        foreach (var gap in All) sink.WriteNumbers(gap.Before, gap.After);
    }

    /// <summary>Adds the newest gap. At the limit, the oldest gap is removed.</summary>
    public RevisionGaps Add(RevisionGap gap) => new([.. All.TakeLast(MaxCount - 1), gap]);

    /// <summary>Returns the gaps that a compaction at <paramref name="compacted"/> does not cover.</summary>
    public RevisionGaps Since(long compacted) =>
        All.IsEmpty || All[0].After > compacted ? this : new(All.RemoveAll(gap => gap.After <= compacted));

    public bool Contains(long revision) => RoundUp(revision) != revision;

    /// <summary>
    /// Whether a watch that starts at this revision must be canceled. That is the case inside a gap, because the client may have seen
    /// changes that were lost. The exception is the first revision of a gap that <see cref="RevisionGap.MayBeMove"/>: an up-to-date client
    /// resumes exactly there, and has lost nothing.
    /// </summary>
    public bool InvalidatesWatchFrom(long revision)
    {
        foreach (var gap in All)
        {
            if (gap.Before + 1 == revision && gap.MayBeMove) return false;
        }

        return Contains(revision);
    }

    /// <summary>Returns the first revision after the gap that contains <paramref name="revision"/>, or else the revision itself.</summary>
    public long RoundUp(long revision)
    {
        foreach (var gap in All)
        {
            if (gap.Before < revision && revision < gap.After) return gap.After;
        }

        return revision;
    }

    /// <summary>Whether a gap ends at one of the revisions from <paramref name="first"/> to <paramref name="last"/>.</summary>
    public bool HasEndBetween(long first, long last)
    {
        foreach (var gap in All)
        {
            if (first <= gap.After && gap.After <= last) return true;
        }

        return false;
    }

    /// <summary>Goes back <paramref name="count"/> revisions, without counting skipped ones. The result can be negative.</summary>
    public long Subtract(long revision, long count)
    {
        var result = revision - count;
        for (var i = All.Length - 1; i >= 0; i--)
        {
            if (result < All[i].After && All[i].After <= revision) result -= All[i].Length;
        }

        return result;
    }
}
