using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Merges;

namespace ActorQuorum.Duties.Admission;

/// <summary>How far the upkeep of one member's index is behind, and which pace of writes it can take.</summary>
/// <param name="ExcessLayers">The number of layers above the limit.</param>
/// <param name="ExcessTrees">How many times <c>storage.index-memory</c> the unwritten changes have beyond the usual.</param>
/// <param name="Pace">The pace.</param>
internal readonly record struct Backlog(int ExcessLayers, double ExcessTrees, WritePace Pace)
{
    /// <summary>A tree too many counts as much as this many layers.</summary>
    private const int LayersPerTree = 8;

    /// <summary>Slowed deletes get this part of <c>storage.maintenance-rate</c>, so that upkeep frees more than they add.</summary>
    private const int DeleteDivisor = 16;

    private const long MinDeleteRateBytes = 64 << 10;

    /// <summary>Deletes need this long to use up the last room. Upkeep frees the deleted keys in the meantime.</summary>
    private const int RoomSeconds = 2;

    private static readonly Backlog s_none = new(0, 0, WritePace.Unlimited);

    /// <summary>Each unit halves the rate of writes.</summary>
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

        // Tombstones take memory until they are written, and room on the disk until they are merged. A removal is a layer.
        var isFarBehind = trees > 0 || layers >= MergePlanner.MaxLayers;
        var deletes = isFarBehind ? Math.Max(MinDeleteRateBytes, rate / DeleteDivisor) : long.MaxValue;
        if (roomBytes is { } room) deletes = Math.Min(deletes, Math.Max(1, room / RoomSeconds));

        var isStuck = index.WaitingBytes >= node.MaxTreeBytes && node.View.Problems.Find(ProblemKind.UpkeepBlocked) is not null;
        return backlog with { Pace = new(writes, isStuck ? 0 : deletes) };
    }
}
