using ActorQuorum.Configuration;
using ActorQuorum.Platform.Files;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Lsm.Merges;

namespace ActorQuorum.BackgroundTasks.Admission;

/// <summary>
/// How far the background maintenance of one member's key index (an LSM tree) is behind, and the write rates that the member can therefore
/// accept. <see cref="WriteAdmission"/> uses it to throttle writers, like a write stall in RocksDB.
/// </summary>
/// <param name="ExcessLayers">The number of LSM layers above the limit.</param>
/// <param name="ExcessMemtables">The unflushed changes beyond one memtable, in multiples of <c>storage.index-memory</c>.</param>
/// <param name="RateLimits">The rate limits for writes and deletes.</param>
internal readonly record struct IndexMaintenanceBacklog(int ExcessLayers, double ExcessMemtables, WriteRateLimits RateLimits)
{
    /// <summary>One excess memtable weighs as much as this many excess layers.</summary>
    private const int LayersPerMemtable = 8;

    /// <summary>
    /// While maintenance is far behind, deletes are limited to <c>storage.maintenance-rate</c> divided by this number, so that maintenance
    /// frees space faster than new tombstones use it.
    /// </summary>
    private const int DeleteDivisor = 16;

    private const long MinDeleteRateBytes = 64 << 10;

    /// <summary>
    /// On a nearly full disk, deletes are slowed so that their tombstones would take this many seconds to fill the remaining space. That
    /// gives maintenance time to free the deleted keys.
    /// </summary>
    private const int SecondsToFillDisk = 2;

    private static readonly IndexMaintenanceBacklog s_none = new(0, 0, WriteRateLimits.Unlimited);

    /// <summary>The backlog as one number. Each unit halves the allowed write rate.</summary>
    public double Size => ExcessLayers + (LayersPerMemtable * ExcessMemtables);

    /// <summary>Measures the backlog of a member's index, and derives its rate limits in bytes per second.</summary>
    public static IndexMaintenanceBacklog Of(
        ReplicaView replica, DiskSpaceAccount? diskSpace, StorageOptions storage, long maxMemtableBytes)
    {
        var index = replica.State.View.Index;
        if (!index.HasFiles || replica.Values is not { Options: var options }) return s_none;

        // Older holds the layers below the active memtable, and WaitingBytes is the size of the memtables queued behind the next flush.
        var layers = Math.Max(0, index.Older.All.Length - MergePlanner.GetLayerLimit(index.Older, options));
        var memtables = Math.Max(0, ((double)index.WaitingBytes / options.IndexMemoryBytes) - 1);
        var bytesLeftForDeletes = diskSpace?.BytesAvailableForDeletes;
        if (layers == 0 && memtables == 0 && bytesLeftForDeletes is null) return s_none;

        var backlog = new IndexMaintenanceBacklog(layers, memtables, WriteRateLimits.Unlimited);
        var rate = storage.MaintenanceRateBytes;
        var writeRate = backlog.Size > 0 ? Math.Max(1, (long)(rate / Math.Pow(2, backlog.Size))) : long.MaxValue;

        // Deletes are throttled only when maintenance is far behind or the disk is nearly full. They are not free: their tombstones use
        // memory until they are flushed and disk space until they are merged, and a large range delete adds a whole layer.
        var isFarBehind = memtables > 0 || layers >= MergePlanner.MaxLayers;
        var deleteRate = isFarBehind ? Math.Max(MinDeleteRateBytes, rate / DeleteDivisor) : long.MaxValue;
        if (bytesLeftForDeletes is { } bytesLeft) deleteRate = Math.Min(deleteRate, Math.Max(1, bytesLeft / SecondsToFillDisk));

        // The memtables are full and cannot be flushed, so a delete rate of zero stops further tombstones.
        var isStuck = index.WaitingBytes >= maxMemtableBytes && replica.IsMaintenanceBlocked;
        return backlog with { RateLimits = new(writeRate, isStuck ? 0 : deleteRate) };
    }
}
