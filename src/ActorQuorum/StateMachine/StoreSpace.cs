using ActorQuorum.Etcd;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.StateMachine;

/// <summary>
/// Compares the size of the <see cref="KeyValueStore"/> with its memory and disk quotas, which determines how much history automatic
/// compaction may keep.
/// </summary>
/// <remarks>
/// The leader enforces a quota before it appends a command. The store itself never rejects a command because of a quota, so all nodes apply
/// the same commands, and a node can always reload its own state.
/// </remarks>
internal sealed class StoreSpace(StoreState state, StoreLimits limits)
{
    /// <summary>The estimated memory of one lease.</summary>
    public const int LeaseBytes = 250;

    /// <summary>The size that counts toward <see cref="StoreLimits.QuotaBytes"/>.</summary>
    public long SizeBytes =>
        Sizes.TotalBytes - UncountedBytes + ((long)Index.Leases.Count * LeaseBytes) + state.Auth.SizeBytes + state.Writes.Keys.SizeBytes;

    /// <inheritdoc cref="PublishedState.CountsAllKeys"/>
    /// <summary>
    /// Whether keys in SSTables count toward the memory quota. They do if an operator has configured the quota, or trivially if there are
    /// no SSTables.
    /// </summary>
    public bool CountsAllKeys => limits.IsQuotaFixed || !Index.HasFiles;

    /// <inheritdoc cref="PublishedState.UncountedBytes"/>
    /// <summary>
    /// The size of the keys that are only in SSTables, and not in a memtable. Zero if <see cref="CountsAllKeys"/> is true.
    /// </summary>
    public long UncountedBytes => CountsAllKeys ? 0 : Math.Max(0, Sizes.TotalBytes - Index.TreeBytes.Keys - Index.Older.MemoryBytes);

    public bool IsNearQuota => MemoryQuota.IsNear || DiskQuota.IsNear || FileQuota is { IsNear: true };

    /// <inheritdoc cref="Quota.FractionToKeep"/>
    /// <summary>
    /// The fraction of the history that a compaction should keep under the strictest quota, or 1 if no compaction is needed.
    /// </summary>
    public double FractionToKeep =>
        Math.Min(Math.Min(MemoryQuota.FractionToKeep, DiskQuota.FractionToKeep), FileQuota?.FractionToKeep ?? 1);

    private KeyIndex Index => state.Index;

    private KeySizes Sizes => Index.Sizes;

    /// <summary>
    /// The memory quota. It reports no usage if keys in SSTables do not count, because compaction would then free no memory.
    /// </summary>
    private Quota MemoryQuota =>
        CountsAllKeys ? new(limits.QuotaBytes, SizeBytes, Sizes.TotalBytes, Sizes.LatestBytes) : new(limits.QuotaBytes, 0, 0, 0);

    /// <summary>A filling disk triggers a compaction only if the history is at least this large (16 MiB by default).</summary>
    private long MinDiskGainBytes => state.Values?.Options.FileBytes / 4 ?? long.MaxValue;

    /// <summary>
    /// The quota for the logical size of keys and values together. For a store without SSTables, low free disk space lowers this quota. For
    /// a store with SSTables, <see cref="FileQuota"/> covers the free disk space instead.
    /// </summary>
    private Quota DiskQuota
    {
        get
        {
            var sizes = Sizes;
            var sizeBytes = SizeBytes + UncountedBytes + sizes.DiskBytes;
            var freeBytes = !Index.HasFiles && sizes.History.Values >= MinDiskGainBytes ? limits.FreeDiskBytes : null;

            // Use the configured quota, or the current size plus the free disk space if that is lower. A null freeBytes makes the
            // comparison false.
            var limit = freeBytes < limits.DiskQuotaBytes - sizeBytes ? sizeBytes + freeBytes.Value : limits.DiskQuotaBytes;
            return new(limit, sizeBytes, sizes.TotalBytes + sizes.DiskBytes, sizes.LatestBytes + sizes.LatestDiskBytes);
        }
    }

    /// <summary>
    /// For a store with SSTables, the free disk space expressed as a quota on the real file sizes. Null if the disk gives no reason to
    /// compact.
    /// </summary>
    private Quota? FileQuota
    {
        get
        {
            if (!Index.HasFiles || limits.FreeDiskBytes is not { } freeBytes) return null;

            // The NOSPACE alarm may come from another member, whose disk is full even though this one is not.
            if (!state.Alarms.IsEmpty && state.Alarms.Raised.Any(static alarm => alarm.Type == AlarmType.Nospace)) freeBytes = 0;
            var index = Index.Current;
            var sizeBytes = index.StoredKeyBytes + index.Sizes.DiskBytes;

            // A disk that is less than half full gives no reason to compact.
            if (freeBytes > sizeBytes) return null;
            var usage = IndexDiskUsage.Of(index);
            var historyBytes = Math.Max(usage.HistoryBytes, index.Sizes.History.Keys) + index.Sizes.History.Values;
            var keptBytes = sizeBytes - usage.GarbageBytes;

            // Garbage is data that is already compacted, but stays in the SSTables until they are merged. Normally it counts as free space.
            // On a full disk it does not: the limit then equals the usage, which makes the compaction discard all history.
            var limitBytes = freeBytes > 0 ? sizeBytes + freeBytes : keptBytes;
            return historyBytes < MinDiskGainBytes ? null : new(limitBytes, keptBytes, keptBytes, keptBytes - historyBytes);
        }
    }
}
