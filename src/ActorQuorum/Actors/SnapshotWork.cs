using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Requests;

namespace ActorQuorum.Actors;

internal sealed record TakeSnapshot(IStateCapture Capture, SnapshotMetadata Metadata);

/// <summary>A follower needs a snapshot.</summary>
/// <param name="To">The follower.</param>
/// <param name="Term">The leader's term.</param>
/// <param name="MinIndex">The snapshot must cover at least this index, because the log has no earlier entries.</param>
/// <param name="OutgrewRetention">Whether the follower installed a snapshot, but the entries after it are no longer retained.</param>
internal sealed record SendSnapshot(MemberId To, long Term, long MinIndex, bool OutgrewRetention = false);

/// <summary>The follower no longer needs a snapshot, or this node is no longer the leader.</summary>
internal sealed record WithdrawSnapshot(MemberId To);

/// <summary>The core's decision on a received snapshot. <c>Install</c> is null if the snapshot contains nothing new.</summary>
internal sealed record SnapshotDecided(SnapshotMetadata? Install);

/// <summary>Deletes log segments covered by a snapshot.</summary>
internal sealed record TrimLog(Action Trim);

internal sealed record ExportSnapshot(ExportRequest Request);

internal sealed record CancelExport(ExportRequest Request);

/// <summary>A caller has finished reading a snapshot, or stopped early.</summary>
internal sealed record ExportEnded(SnapshotExport Export);

internal sealed record SnapshotDiskDone
{
    public static SnapshotDiskDone Instance { get; } = new();
}
