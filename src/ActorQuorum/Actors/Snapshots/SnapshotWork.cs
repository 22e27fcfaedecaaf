using ActorQuorum.Core.Raft.Log;
using ActorQuorum.KeyValues;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;

namespace ActorQuorum.Actors.Snapshots;

/// <summary>A message for the SnapshotActor, which also handles <see cref="FromPeer"/>.</summary>
internal abstract record SnapshotWork;

internal sealed record TakeSnapshot(IStateCapture Capture, SnapshotMetadata Metadata) : SnapshotWork;

/// <summary>A follower needs a snapshot.</summary>
/// <param name="To">The follower.</param>
/// <param name="Term">The leader's term.</param>
/// <param name="MinIndex">The snapshot must cover at least this index, because the log has no earlier entries.</param>
/// <param name="OutgrewRetention">Whether the follower installed a snapshot, but the entries after it are no longer retained.</param>
internal sealed record SendSnapshot(MemberId To, long Term, long MinIndex, bool OutgrewRetention = false) : SnapshotWork;

/// <summary>The follower no longer needs a snapshot, or this node is no longer the leader.</summary>
internal sealed record WithdrawSnapshot(MemberId To) : SnapshotWork;

/// <summary>The core's decision on a received snapshot. <c>Install</c> is null if the snapshot contains nothing new.</summary>
internal sealed record SnapshotDecided(SnapshotMetadata? Install) : SnapshotWork;

/// <summary>Deletes log segments covered by a snapshot.</summary>
internal sealed record TrimLog(Action Trim) : SnapshotWork;

internal sealed record ExportSnapshot(ExportRequest Request) : SnapshotWork;

internal sealed record CancelExport(ExportRequest Request) : SnapshotWork;

/// <summary>A caller has finished reading a snapshot, or stopped early.</summary>
internal sealed record ExportEnded(SnapshotExport Export) : SnapshotWork;

/// <summary>Hashes this node's state for the leader's corruption check.</summary>
internal sealed record HashState(KeyValueView View, DigestRequest Request, MemberId Requester) : SnapshotWork;

internal sealed record SnapshotDiskDone : SnapshotWork
{
    public static SnapshotDiskDone Instance { get; } = new();
}

/// <summary>Wakes the actor so that it can check timeouts and resume rate-limited work.</summary>
internal sealed record SnapshotTick : SnapshotWork
{
    public static SnapshotTick Instance { get; } = new();
}
