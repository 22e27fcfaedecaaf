using ActorQuorum.Actors.Requests;
using ActorQuorum.Files;
using ActorQuorum.KeyValues;

namespace ActorQuorum.Actors;

/// <content>
/// While space is low, the leader refuses commands that consume space. It still accepts deletes, compactions and the like.
/// </content>
internal sealed partial class NodeActor
{
    /// <summary>The maximum command size while space is low. Large enough for any reasonable delete.</summary>
    private const int MaxLowSpaceCommandBytes = 64 << 10;

    private bool IsMemoryLow => tally.StateSizeBytes >= tally.StateQuotaBytes;

    /// <summary>Whether a compaction is freeing memory, or this node is the leader and is about to propose one.</summary>
    private bool IsFreeingMemory => tally.IsFreeingMemory || (IsLeading && tally.SurplusRevision > 0);

    /// <summary>Whether a compaction will resolve the shortage. If so, commands wait instead of being refused.</summary>
    private bool WillHaveSpace => IsFreeingMemory && view.DiskSpace == DiskSpace.Enough && !HasSpaceAlarm;

    private bool HasSpaceAlarm => _shortages.Count > 0 || Alarms?.Invoke().HasNoSpace == true;

    /// <summary>Returns why a command is refused, or null.</summary>
    private string? ValidateSpace(Request request)
    {
        var disk = view.DiskSpace;
        if (disk == DiskSpace.Enough && !IsMemoryLow && !HasSpaceAlarm) return null;
        if (disk != DiskSpace.VeryLow && request.Payload.Length <= MaxLowSpaceCommandBytes && !RequestCost.NeedsSpace(request.Payload))
            return null;
        return disk != DiskSpace.Enough
            ? "the leader's disk is nearly full; free some space, and writes will resume automatically"
            : !IsMemoryLow ? "the NOSPACE alarm is active; free space on the disks of the affected members, or delete keys"
            : $"the store has {tally.StateSizeBytes} bytes, and its quota is {tally.StateQuotaBytes}; delete keys, or raise storage.quota";
    }
}
