using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Runs;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.StateMachine;

/// <summary>
/// Compares the size of the store with its limits. The leader enforces a quota before it appends a command. The store itself never refuses
/// a command because of the quota, so all nodes apply the same commands, and a node can always reload its own state.
/// </summary>
internal sealed class StoreSpace(StoreState state, StoreLimits limits)
{
    public const int LeaseBytes = 250;

    /// <summary>The size that counts toward <see cref="StoreLimits.QuotaBytes"/>.</summary>
    public long SizeBytes =>
        Sizes.TotalBytes - UncountedBytes + ((long)Index.Leases.Count * LeaseBytes) + state.Auth.SizeBytes + state.Writes.Keys.SizeBytes;

    /// <inheritdoc cref="PublishedState.CountsAllKeys"/>
    public bool CountsAllKeys => limits.IsQuotaFixed || !Index.HasFiles;

    /// <inheritdoc cref="PublishedState.UncountedBytes"/>
    public long UncountedBytes => CountsAllKeys ? 0 : Math.Max(0, Sizes.TotalBytes - Index.TreeBytes.Keys - Index.Older.MemoryBytes);

    public bool IsNearQuota => MemoryQuota.IsNear || DiskQuota.IsNear || FileQuota is { IsNear: true };

    /// <inheritdoc cref="Quota.ShareToKeep"/>
    public double ShareToKeep => Math.Min(Math.Min(MemoryQuota.ShareToKeep, DiskQuota.ShareToKeep), FileQuota?.ShareToKeep ?? 1);

    private KeyIndex Index => state.Index;

    private KeySizes Sizes => Index.Sizes;

    private Quota MemoryQuota =>
        CountsAllKeys ? new(limits.QuotaBytes, SizeBytes, Sizes.TotalBytes, Sizes.LatestBytes) : new(limits.QuotaBytes, 0, 0, 0);

    /// <summary>A full disk is no reason to give up less history than this: 16 MiB by default.</summary>
    private long MinDiskGainBytes => state.Values?.Options.FileBytes / 4 ?? long.MaxValue;

    /// <summary>While the keys are in memory, a disk that fills up acts like a lower quota.</summary>
    private Quota DiskQuota
    {
        get
        {
            var sizes = Sizes;
            var sizeBytes = SizeBytes + UncountedBytes + sizes.DiskBytes;
            var room = !Index.HasFiles && sizes.History.Values >= MinDiskGainBytes ? limits.DiskRoomBytes : null;
            var limit = room < limits.DiskQuotaBytes - sizeBytes ? sizeBytes + room.Value : limits.DiskQuotaBytes;
            if (state.Level < FeatureLevel.ValueFiles) limit = Math.Min(limit, limits.FormerQuotaBytes);
            return new(limit, sizeBytes, sizes.TotalBytes + sizes.DiskBytes, sizes.LatestBytes + sizes.LatestDiskBytes);
        }
    }

    /// <summary>The disk as a quota for a store with index files, by their real size. Null if it is no reason to compact.</summary>
    private Quota? FileQuota
    {
        get
        {
            if (!Index.HasFiles || limits.DiskRoomBytes is not { } roomBytes) return null;

            // The member that lacks space may be another one.
            if (!state.Alarms.IsEmpty && state.Alarms.Raised.Any(static alarm => alarm.Type == AlarmType.Nospace)) roomBytes = 0;
            var index = Index.Current;
            var sizeBytes = index.StoredKeyBytes + index.Sizes.DiskBytes;
            if (roomBytes > sizeBytes) return null;
            var use = IndexUse.Of(index);
            var historyBytes = Math.Max(use.HistoryBytes, index.Sizes.History.Keys) + index.Sizes.History.Values;
            var keptBytes = sizeBytes - use.GarbageBytes;

            // Garbage counts as room only while some is left. Otherwise the next merge must free the history too.
            var limitBytes = roomBytes > 0 ? sizeBytes + roomBytes : keptBytes;
            return historyBytes < MinDiskGainBytes ? null : new(limitBytes, keptBytes, keptBytes, keptBytes - historyBytes);
        }
    }
}
