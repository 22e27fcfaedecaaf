using ActorQuorum.StateMachine.History;

namespace ActorQuorum.StateMachine.Index;

/// <summary>
/// Frees the compacted versions of an index without files, a few at a time. An index with files does not need it, because its trees are
/// short-lived, and merges drop what is compacted.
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

    /// <summary>Like <see cref="Drop"/> and <see cref="DropBeforeOldest"/>, for the compacted revision of the journals.</summary>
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
