using ActorQuorum.Core;
using ActorQuorum.JournalFormats;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.StateMachine;

/// <summary>
/// Applies MVCC compaction commands for the <see cref="KeyValueStore"/>, and frees the key versions that they make obsolete.
/// </summary>
/// <remarks>
/// A compaction makes older revisions unreadable immediately, but their memory is freed incrementally so that other commands are not
/// delayed. Clients cannot observe the delay, because reads and hashes already ignore those versions. An in-memory index drops a few
/// versions with every command and more in <see cref="FreeBatch"/>. An index with SSTables only advances its oldest retained revision, and
/// background merges (LSM compactions) then drop the versions. Journal keys have a compaction revision of their own.
/// </remarks>
internal sealed class Compactions(StoreState state, StoreSpace space, CurrentCommand current)
{
    /// <summary>
    /// The number of versions that one batch frees. That is enough to finish most compactions, and takes only milliseconds.
    /// </summary>
    private const int DropsPerBatch = 8 << 10;

    /// <summary>
    /// Each command frees this many versions, plus two for each version that it writes, so that freeing outpaces writing.
    /// </summary>
    private const int DropsPerCommand = 16;

    private bool _hasVersionsToDrop;
    private int _snapshotsInProgress;

    /// <summary>
    /// The highest revision that a <see cref="JournalPurge"/> has requested, and the log index of the latest purge. Not stored in
    /// snapshots.
    /// </summary>
    public (long Revision, long Index) LastPurge { get; private set; }

    /// <inheritdoc cref="PublishedState.IsFreeing"/>
    /// <summary>
    /// Whether compacted versions are still being freed. With SSTables, that lasts until a background scan has measured the size of the
    /// remaining history, which advances <see cref="KeyIndex.MeasuredAt"/> to the oldest retained revision.
    /// </summary>
    public bool IsFreeing => _hasVersionsToDrop || (Index.HasFiles && Index.MeasuredAt < Index.History.Oldest);

    private KeyIndex Index => state.Index;

    private long Compacted => state.Compacted.Value;

    public CommandResult Compact(ReadOnlyMemory<byte> request)
    {
        if (CompactionFields.Read(request, out var fields) is { } rejection) return state.Reject(rejection);
        if (fields.Revision > state.Revision) return state.Reject(Rejection.FutureRevision);
        if (fields.Revision <= Compacted) return state.Reject(Rejection.Compacted);

        // Gaps are the revision ranges that a restore has skipped. A revision inside a gap is rounded up to its end.
        CompactTo(state.Gaps.RoundUp(fields.Revision));
        return state.Succeed();
    }

    /// <summary>
    /// Advances the compaction revision by one, so that the events of the current compaction revision are discarded too. If that is the
    /// store's newest revision, an empty revision is added first.
    /// </summary>
    public CommandResult CompactPast(ReadOnlyMemory<byte> request)
    {
        if (CompactionFields.Read(request, out var fields) is { } rejection) return state.Reject(rejection);
        if (fields.Revision != Compacted) return state.Reject(Rejection.Compacted);
        if (state.Revision == fields.Revision)
        {
            Index.History.AddEmptyRevision();
            state.SetRevision(state.Revision + 1);
        }

        CompactTo(state.Gaps.RoundUp(fields.Revision + 1));
        return state.Succeed();
    }

    public CommandResult CompactJournals(ReadOnlyMemory<byte> request)
    {
        if (CompactionFields.Read(request, out var fields) is { } rejection) return state.Reject(rejection);
        CompactJournalsTo(fields.Revision);
        return state.Succeed();
    }

    /// <summary>
    /// Applies a purge, which removes deleted journal events from the disk. This method compacts the journal keys, and records the request
    /// in <see cref="LastPurge"/> for background maintenance. The response is the leader's list of the members that have not finished.
    /// </summary>
    public CommandResult Purge(long index, JournalPurge purge)
    {
        if (purge.Revision > state.Revision) return state.Reject(Rejection.FutureRevision);
        if (purge.Revision > Index.Journals.Compacted) CompactJournalsTo(purge.Revision);
        LastPurge = (Math.Max(LastPurge.Revision, purge.Revision), index);
        return state.Succeed(purge.Report.ToArray());
    }

    public void CompactTo(long revision)
    {
        Invariant.Check(
            revision >= Compacted && revision <= state.Revision,
            $"cannot compact to revision {revision}: the store is compacted to {Compacted}, and is at revision {state.Revision}");
        state.Compacted.Raise(revision);
        state.MarkChanged();
        _hasVersionsToDrop = true;
        Drop(DropsPerBatch);
    }

    /// <inheritdoc cref="PublishedState.RevisionToCompact"/>
    /// <summary>Returns the revision up to which the history must be compacted because the store is near its quota, or zero.</summary>
    public long FindRevisionToCompact()
    {
        // Do not start another compaction while the previous one is still freeing memory.
        var fractionToKeep = IsFreeing ? 1 : space.FractionToKeep;
        if (fractionToKeep >= 1) return 0;
        var revision = Index.HasFiles
            ? EstimateOldestWithin(fractionToKeep)
            : Index.History.FindOldestWithin((long)(fractionToKeep * Index.Sizes.History.Sum));
        return revision > Compacted ? revision : 0;
    }

    /// <summary>Frees one batch of compacted versions, unless a command is still being applied.</summary>
    public void FreeBatch()
    {
        if (!current.IsUnfinished) Drop(DropsPerBatch);
    }

    public void OnCommandApplied(long versionsWritten) => Drop(DropsPerCommand + (2 * versionsWritten));

    public void OnStateReplaced() => _hasVersionsToDrop = true;

    /// <summary>Suspends freeing while a snapshot is being written. To resume, call the returned action once, from any thread.</summary>
    public Action SuspendFreeing()
    {
        Interlocked.Increment(ref _snapshotsInProgress);
        return () => Interlocked.Decrement(ref _snapshotsInProgress);
    }

    private void CompactJournalsTo(long wanted)
    {
        var revision = Math.Clamp(wanted, Index.Journals.Compacted, state.Revision);
        state.Compacted.RaiseJournals(revision);
        Index.CompactJournals(revision);

        // The compaction revision stays the same. This call only starts freeing the journals' versions.
        CompactTo(Compacted);
    }

    /// <summary>
    /// Frees up to <paramref name="limit"/> versions of an in-memory index. An index with SSTables ignores the small per-command calls, and
    /// acts only on a full batch.
    /// </summary>
    private void Drop(long limit)
    {
        if (!_hasVersionsToDrop) return;
        if (!Index.HasFiles) DropFromTree(limit);
        else if (limit >= DropsPerBatch) ReleaseToMerges();
    }

    private void DropFromTree(long limit)
    {
        if (Volatile.Read(ref _snapshotsInProgress) > 0) return;

        // Watches often lag by a few revisions, so keep the versions that they still need, unless space is short. With value files (which
        // hold large values), keep no extra history for watches that are up to date, because a few versions can occupy much disk space.
        var hasValueFiles = Index.Sizes.DiskBytes > 0;
        var oldest = space.IsNearQuota
            ? Compacted
            : Math.Min(Compacted, state.Watches.GetOldestNeeded(state.Revision, isExact: hasValueFiles));
        var dropped = Index.Compactor.Drop(oldest, limit);

        // Also free the values that were overwritten or deleted exactly at the compaction revision. Otherwise, compacting right after a
        // large delete would free no space, and puts could be rejected until the next compaction.
        if (dropped < limit && (hasValueFiles || space.IsNearQuota)) dropped += Index.Compactor.DropBeforeOldest(limit - dropped);
        dropped += Index.Compactor.DropJournals(limit - dropped);
        _hasVersionsToDrop = dropped == limit || oldest < Compacted;

        // Invalidate the cached read view, which would otherwise keep the dropped versions in memory.
        if (dropped > 0) state.MarkChanged();
    }

    /// <summary>
    /// Allows background merges to drop compacted versions, except those that watches still need while space is not short.
    /// </summary>
    private void ReleaseToMerges()
    {
        var watches = state.Watches;
        var needed = state.Revision;
        if (!space.IsNearQuota)
        {
            // Keep the revisions that some watch has not read, but at most RetainedBytes of history. Always keep the revisions that are
            // being delivered right now (Holds).
            var retainedFraction = (double)watches.RetainedBytes / Math.Max(1, Index.Sizes.History.Sum);
            if (watches.Count > 0) needed = Math.Max(watches.FindRevisionReadByAll(), EstimateOldestWithin(retainedFraction));
            needed = Math.Min(needed, watches.Holds.Oldest);
        }

        Index.History.CompactTo(Math.Min(Compacted, needed));
        _hasVersionsToDrop = Index.History.Oldest < Compacted;
        state.MarkChanged();
    }

    /// <summary>
    /// Estimates the oldest revision to keep so that the given fraction of the history remains. To avoid reading files, it assumes that all
    /// revisions have the same size.
    /// </summary>
    private long EstimateOldestWithin(double fractionToKeep)
    {
        var first = Math.Max(0, Index.MeasuredAt);
        if (fractionToKeep >= 1) return first;

        // Revision numbers that a restore has skipped (gaps) hold no data, so they do not count.
        var skipped = state.Gaps.Since(first).All.Sum(gap => gap.After - 1 - Math.Max(first, gap.Before));
        return state.Gaps.Subtract(state.Revision, (long)(fractionToKeep * (state.Revision - first - skipped)));
    }
}
