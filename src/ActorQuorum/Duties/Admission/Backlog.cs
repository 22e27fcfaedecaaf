using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Merges;

namespace ActorQuorum.Duties.Admission;

/// <summary>
/// How far the background maintenance of one member's key index (an LSM tree) is behind, and the write rates that the member can therefore
/// accept. <see cref="WriteAdmission"/> uses it to throttle writers, like a write stall in RocksDB.
/// </summary>
/// <param name="ExcessLayers">The number of LSM layers above the limit.</param>
/// <param name="ExcessTrees">The unflushed changes beyond one memtable, in multiples of <c>storage.index-memory</c>.</param>
/// <param name="Pace">The rate limits for writes and deletes.</param>
internal readonly record struct Backlog(int ExcessLayers, double ExcessTrees, WritePace Pace)
{
    /// <summary>One excess memtable weighs as much as this many excess layers.</summary>
    private const int LayersPerTree = 8;

    /// <summary>
    /// Throttled deletes get <c>storage.maintenance-rate</c> divided by this, so that maintenance frees more space than their tombstones
    /// add.
    /// </summary>
    private const int DeleteDivisor = 16;

    private const long MinDeleteRateBytes = 64 << 10;

    /// <summary>
    /// Deletes are throttled so that they need this long to use up the remaining disk space, during which maintenance frees the deleted
    /// keys.
    /// </summary>
    private const int RoomSeconds = 2;

    private static readonly Backlog s_none = new(0, 0, WritePace.Unlimited);

    /// <summary>The backlog as one number. Each unit halves the allowed write rate.</summary>
    public double Size => ExcessLayers + (LayersPerTree * ExcessTrees);

    public static Backlog Of(Replica node)
    {
        var index = node.View.State.View.Index;
        if (!index.HasFiles || node.Store.Values is not { Options: var options }) return s_none;
        var layers = Math.Max(0, index.Older.All.Length - MergePlanner.GetLayerLimit(index.Older, options));
        var trees = Math.Max(0, ((double)index.WaitingBytes / options.IndexMemoryBytes) - 1);
        var roomBytes = node.Disk?.DeleteRoomBytes;
        if (layers == 0 && trees == 0 && roomBytes is null) return s_none;

        var backlog = new Backlog(layers, trees, WritePace.Unlimited);
        var rate = node.Options.Log.MaintenanceRateBytes;
        var writes = backlog.Size > 0 ? Math.Max(1, (long)(rate / Math.Pow(2, backlog.Size))) : long.MaxValue;

        // Tombstones use memory until they are flushed, and disk space until they are merged. A large range delete adds a whole layer.
        var isFarBehind = trees > 0 || layers >= MergePlanner.MaxLayers;
        var deletes = isFarBehind ? Math.Max(MinDeleteRateBytes, rate / DeleteDivisor) : long.MaxValue;
        if (roomBytes is { } room) deletes = Math.Min(deletes, Math.Max(1, room / RoomSeconds));

        var isStuck = index.WaitingBytes >= node.MaxTreeBytes && node.View.Problems.Find(ProblemKind.UpkeepBlocked) is not null;
        return backlog with { Pace = new(writes, isStuck ? 0 : deletes) };
    }
}
