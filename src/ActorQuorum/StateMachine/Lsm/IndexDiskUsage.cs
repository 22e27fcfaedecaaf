using ActorQuorum.StateMachine.Lsm.SortedRuns;

namespace ActorQuorum.StateMachine.Lsm;

/// <summary>
/// Estimates how many bytes of the SSTables are history and how many are garbage, to decide whether an MVCC compaction or a merge of
/// SSTables is worthwhile. The logical sizes are scaled by the real file sizes, because a version can take from a tenth to ten times its
/// logical size on disk.
/// </summary>
/// <param name="HistoryBytes">The part that a compaction would turn into garbage.</param>
/// <param name="GarbageBytes">The part that a merge of all files would free.</param>
internal readonly record struct IndexDiskUsage(long HistoryBytes, long GarbageBytes)
{
    public static IndexDiskUsage Of(KeyIndexRoot index)
    {
        // An SSTable has two parts: key versions, and a change log that lists them by revision for watches. The first three variables are
        // real file sizes of these parts. The last two are logical sizes, of the data in SSTables and of the data elsewhere (memtables and
        // range tombstones).
        long versionBytes = 0;
        long changeBytes = 0;
        long compactedChangeBytes = 0;
        long logicalBytesInFiles = 0;
        var outsideFiles = index.TreeBytes.Keys;
        foreach (var layer in index.Older.All)
        {
            if (layer is SortedRun run)
            {
                versionBytes += run.UsedBytes - run.ChangeBytes;
                changeBytes += run.ChangeBytes;
                compactedChangeBytes += (long)(run.ChangeBytes * GetCompactedFraction(run, index.Oldest));
                logicalBytesInFiles += run.Bytes.Keys;
            }
            else if (layer is not RangeTombstone || layer.LastRevision > index.MeasuredAt)
            {
                // This is a memtable, or a range tombstone that the index's total size still includes because it is newer than the last
                // measurement of the history.
                outsideFiles += layer.Bytes.Keys;
            }
        }

        // Whatever the layers hold beyond the index's total logical size has been compacted, and is garbage.
        var historyBytes = Scale(index.Sizes.History.Keys) + changeBytes - compactedChangeBytes;
        var garbageBytes = Scale(logicalBytesInFiles + outsideFiles - index.Sizes.TotalBytes) + compactedChangeBytes;
        return new(historyBytes, garbageBytes);

        long Scale(long contentBytes) => (long)(versionBytes * Math.Clamp((double)contentBytes / Math.Max(1, logicalBytesInFiles), 0, 1));
    }

    /// <summary>Estimates the fraction of a run's changes that are compacted, assuming that all its revisions have the same size.</summary>
    private static double GetCompactedFraction(SortedRun run, long oldest) =>
        oldest <= run.FirstChange ? 0 : Math.Min(1, (oldest - run.FirstChange) / (run.LastRevision - run.FirstChange + 1.0));
}
