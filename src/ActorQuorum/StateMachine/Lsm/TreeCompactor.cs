using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Lsm;

/// <summary>
/// Incrementally frees the versions that MVCC compaction has made obsolete, in a <see cref="KeyIndex"/> that is entirely in memory.
/// <see cref="Compactions"/> calls it between commands. An index with SSTables does not need it, because its memtables are short-lived and
/// merges drop the compacted versions.
/// </summary>
internal sealed class TreeCompactor(KeyIndex index)
{
    /// <summary>How far <see cref="DropBeforeOldest"/> has read the versions of revision <see cref="_oldest"/>.</summary>
    private KeyHistory.Reader _oldestReader;
    private long _oldest = long.MinValue;

    /// <summary>
    /// Removes the versions that are no longer visible at revision <paramref name="compacted"/> or later, and the keys that were deleted
    /// before that revision. Checks at most <paramref name="limit"/> versions.
    /// </summary>
    /// <returns>The number of checked versions. If it is below the limit, nothing is left to remove.</returns>
    public long Drop(long compacted, long limit)
    {
        index.History.CompactTo(compacted);
        var dropped = 0L;
        while (dropped < limit && index.History.TakeCompacted() is { } version)
        {
            DropOlderThan(version);
            if (!version.IsLive) index.RemoveDeleted(version);
            dropped++;
        }

        return dropped;
    }

    /// <summary>
    /// Removes the versions that were superseded exactly at the oldest readable revision. <see cref="Drop"/> leaves those versions in
    /// place, and must have finished before this method is called. Checks at most <paramref name="limit"/> versions.
    /// </summary>
    /// <returns>The number of checked versions. If it is below the limit, nothing is left to remove.</returns>
    public long DropBeforeOldest(long limit)
    {
        if (_oldest != index.History.Oldest)
        {
            _oldest = index.History.Oldest;
            _oldestReader = index.History.ReadFrom(_oldest);
        }

        var dropped = 0L;
        while (dropped < limit && _oldestReader.MoveNext() && _oldestReader.Current.ModRevision == _oldest)
        {
            DropOlderThan(_oldestReader.Current);
            dropped++;
        }

        return dropped;
    }

    /// <summary>
    /// Like <see cref="Drop"/> and <see cref="DropBeforeOldest"/>, but for the keys of Akka.Persistence journals, which have their own
    /// compaction revision.
    /// </summary>
    public long DropJournals(long limit)
    {
        var compacted = index.Journals.Compacted;
        var dropped = 0L;
        for (; dropped < limit && index.History.TryTakeJournal(compacted, out var version); dropped++)
        {
            if (version is null) continue;
            DropOlderThan(version);
            if (!version.IsLive && version.ModRevision < compacted) index.RemoveDeleted(version);
        }

        return dropped;
    }

    private void DropOlderThan(KeyVersion version)
    {
        index.Sizes = index.Sizes.WithoutOlderThan(version);
        version.DropOlder();
    }
}
