using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Index;

namespace ActorQuorum.StateMachine;

/// <content>
/// Accounting of space. The leader enforces a quota before it appends a command. The store itself never refuses a command because of
/// the quota, so all nodes apply the same commands and a node can always reload its own state.
/// </content>
internal sealed partial class KeyValueStore
{
    public const int LeaseBytes = 250;

    /// <summary>The memory limit of the state. Once the state exceeds 75% of a limit, old versions are compacted to make room.</summary>
    public long QuotaBytes { get; set; } = long.MaxValue;

    /// <summary>The limit for the state together with its values on the disk.</summary>
    public long DiskQuotaBytes { get; init; } = long.MaxValue;

    /// <summary>The quota of members that keep all values in memory. Until they are upgraded, the leader must compact for them.</summary>
    public long FormerQuotaBytes { get; init; } = long.MaxValue;

    /// <summary>How much the values can grow before the disk is full. Null if it is not known.</summary>
    public long? DiskRoomBytes { get; set; }

    /// <summary>Whether an operator has set the quota. Keys in index files then count, so that it depends only on the content.</summary>
    public bool IsQuotaFixed { get; init; } = true;

    /// <summary>The size that counts toward <see cref="QuotaBytes"/>.</summary>
    public long SizeBytes =>
        _index.Sizes.TotalBytes - UncountedBytes + ((long)_index.Leases.Count * LeaseBytes) + _auth.SizeBytes + _writes.Keys.SizeBytes;

    /// <summary>The number of changes to keys since the state was restored.</summary>
    public long VersionsWritten => _index.VersionsWritten;

    private bool CountsAllKeys => IsQuotaFixed || !_index.HasFiles;

    private long UncountedBytes =>
        CountsAllKeys ? 0 : Math.Max(0, _index.Sizes.TotalBytes - _index.TreeBytes.Keys - _index.Older.MemoryBytes);

    private Quota MemoryQuota =>
        CountsAllKeys ? new(QuotaBytes, SizeBytes, _index.Sizes.TotalBytes, _index.Sizes.LatestBytes) : new(QuotaBytes, 0, 0, 0);

    /// <summary>A full disk is no reason to give up less history than this: 16 MiB by default.</summary>
    private long MinDiskGainBytes => Values?.Options.FileBytes / 4 ?? long.MaxValue;

    /// <summary>While the keys are in memory, a disk that fills up acts like a lower quota.</summary>
    private Quota DiskQuota
    {
        get
        {
            var sizes = _index.Sizes;
            var sizeBytes = SizeBytes + UncountedBytes + sizes.DiskBytes;
            var room = !_index.HasFiles && sizes.History.Values >= MinDiskGainBytes ? DiskRoomBytes : null;
            var limit = room < DiskQuotaBytes - sizeBytes ? sizeBytes + room.Value : DiskQuotaBytes;
            if (_level < FeatureLevel.ValueFiles) limit = Math.Min(limit, FormerQuotaBytes);
            return new(limit, sizeBytes, sizes.TotalBytes + sizes.DiskBytes, sizes.LatestBytes + sizes.LatestDiskBytes);
        }
    }

    /// <summary>The disk as a quota for a store with index files, by their real size. Null if it is no reason to compact.</summary>
    private Quota? FileQuota
    {
        get
        {
            if (!_index.HasFiles || DiskRoomBytes is not { } roomBytes) return null;

            // The member that lacks space may be another one.
            if (!_alarms.IsEmpty && _alarms.Raised.Any(static alarm => alarm.Type == AlarmType.Nospace)) roomBytes = 0;
            var index = _index.Current;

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

    private bool IsNearQuota => MemoryQuota.IsNear || DiskQuota.IsNear || FileQuota is { IsNear: true };

    public long FindQuotaCompaction()
    {
        // Do not start another compaction while the previous one is still freeing memory.
        if (IsFreeing) return 0;
        var share = Math.Min(Math.Min(MemoryQuota.ShareToKeep, DiskQuota.ShareToKeep), FileQuota?.ShareToKeep ?? 1);
        if (share >= 1) return 0;
        var revision = _index.HasFiles
            ? EstimateOldestWithin(share)
            : _index.History.FindOldestWithin((long)(share * _index.Sizes.History.Sum));
        return revision > _compacted.Value ? revision : 0;
    }

    public bool IsFreeing => _hasVersionsToDrop || (_index.HasFiles && _index.MeasuredAt < _index.History.Oldest);

    public void FreeMemory()
    {
        if (!IsUnfinished) Drop(DropsPerBatch);
    }
}
