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

    private const long MinDiskGainBytes = 16 << 20;

    /// <summary>The memory limit of the state. Once the state exceeds 75% of a limit, old versions are compacted to make room.</summary>
    public long QuotaBytes { get; set; } = long.MaxValue;

    /// <summary>The limit for the state together with its values on the disk.</summary>
    public long DiskQuotaBytes { get; init; } = long.MaxValue;

    /// <summary>The quota of members that keep all values in memory. Until they are upgraded, the leader must compact for them.</summary>
    public long FormerQuotaBytes { get; init; } = long.MaxValue;

    /// <summary>How much the values can grow before the disk is full. Null if it is not known.</summary>
    public long? DiskRoomBytes { get; set; }

    /// <summary>The memory that the state takes.</summary>
    public long SizeBytes => _index.Sizes.TotalBytes + ((long)_index.Leases.Count * LeaseBytes) + _auth.SizeBytes + _writes.Keys.SizeBytes;

    /// <summary>The number of changes to keys since the state was restored.</summary>
    public long VersionsWritten => _index.VersionsWritten;

    private Quota MemoryQuota => new(QuotaBytes, SizeBytes, _index.Sizes.TotalBytes, _index.Sizes.LatestBytes);

    /// <summary>A disk that fills up acts like a quota, unless a compaction could free very little of it.</summary>
    private Quota DiskQuota
    {
        get
        {
            var (sizes, sizeBytes) = (_index.Sizes, SizeBytes + _index.Sizes.DiskBytes);
            var room = sizes.DiskBytes - sizes.LatestDiskBytes >= MinDiskGainBytes ? DiskRoomBytes : null;
            var limit = room < DiskQuotaBytes - sizeBytes ? sizeBytes + room.Value : DiskQuotaBytes;
            if (_level < FeatureLevel.ValueFiles) limit = Math.Min(limit, FormerQuotaBytes);
            return new(limit, sizeBytes, sizes.TotalBytes + sizes.DiskBytes, sizes.LatestBytes + sizes.LatestDiskBytes);
        }
    }

    private bool IsNearQuota => MemoryQuota.IsNear || DiskQuota.IsNear;

    public long FindQuotaCompaction()
    {
        // Do not start another compaction while the previous one is still freeing memory.
        if (_hasVersionsToDrop) return 0;

        // The history's sizes include the values on the disk, so scale what the memory quota allows by their share of the old versions.
        var sizes = _index.Sizes;
        var scale = 1 + ((double)(sizes.DiskBytes - sizes.LatestDiskBytes) / Math.Max(1, sizes.TotalBytes - sizes.LatestBytes));
        var (forMemory, forDisk) = ((long?)(MemoryQuota.FindHistoryToKeep() * scale), DiskQuota.FindHistoryToKeep());
        if ((forDisk < forMemory ? forDisk : forMemory ?? forDisk) is not { } keptBytes) return 0;
        var revision = _index.History.FindOldestWithin(keptBytes);
        return revision > _compacted.Value ? revision : 0;
    }

    public bool IsFreeing => _hasVersionsToDrop;

    public void FreeMemory()
    {
        if (!IsUnfinished) Drop(DropsPerBatch);
    }
}
