using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.Actors.Shared;

// The messages that the actors of one node exchange, grouped by receiver. They are never serialized. The NodeActor routes requests, the
// ElectionActor runs the Raft core, the StorageActor writes the log and applies entries, and the MaintenanceActor does background work on
// files. A "turn" is one batch of mailbox messages (see TurnActor).

// To the NodeActor. (NodeTick also goes to the StorageActor and the MaintenanceActor.)

/// <summary>A periodic tick, sent once per heartbeat interval.</summary>
internal sealed record NodeTick
{
    public static NodeTick Instance { get; } = new();
}

/// <summary>A write to the log has completed, so the commands that were held back for the next batch can be sent.</summary>
internal sealed record LogWriteCompleted
{
    public static LogWriteCompleted Instance { get; } = new();
}

/// <summary>A request or a watch has begun to wait on a follower that has declined the leader's commit notice.</summary>
internal sealed record WaiterAdded
{
    public static WaiterAdded Instance { get; } = new();
}

internal sealed record RequestCancelled(Request Request);

/// <summary>
/// The outputs of one turn of the Raft core that affect requests or background tasks. A turn that only commits entries sends none.
/// </summary>
internal sealed record ElectionTurn(
    ImmutableArray<Refused> Rejected, ImmutableArray<ReadReady> Reads, ImmutableArray<RoleChange> RoleChanges, CoreStatus Status)
{
    /// <summary>Null if the turn had no membership effects.</summary>
    public MembershipTurn? Membership { get; init; }
}

/// <summary>The membership changes that completed or were rejected in a turn, and the new configuration, if any.</summary>
internal sealed record MembershipTurn(
    ImmutableArray<ChangeDone> Done, ImmutableArray<ChangeRefused> Rejected, ConfigurationInUse? Configuration);

/// <summary>Makes the node reject new requests and fail the pending ones.</summary>
internal sealed record StopNode(Action Stopped, ShutdownReason Reason);

// To the ElectionActor.

/// <summary>The messages from one turn of the NodeActor, in order.</summary>
internal sealed record ElectionWork(ImmutableArray<object> Messages);

// To the StorageActor.

/// <summary>Changes to write to the log, and the commands among them for which a request on this node waits.</summary>
internal sealed record PersistWork(PersistRequest Persist, ImmutableArray<Accepted> Accepted);

/// <summary>
/// This leader has appended the entry that holds the results of these processor (user command handler) calls, in this order.
/// </summary>
internal sealed record OutcomesAppended(long Index, long Term, long[] RequestIds);

/// <summary>Committed entries to apply, in log order.</summary>
internal sealed record ApplyWork(ImmutableArray<Entry> Entries);

/// <summary>The worker thread has finished its part of a long command, so applying can continue.</summary>
internal sealed record BackgroundWorkDone(TimeSpan StartedAt);

/// <summary>Resumes applying committed entries after a pause.</summary>
internal sealed record ApplyMore
{
    public static ApplyMore Instance { get; } = new();
}

/// <summary>A background job has produced a change to the LSM tree's files, which the state machine should publish.</summary>
internal sealed record IndexAdvanced;

/// <summary>A snapshot was written or abandoned.</summary>
internal sealed record SnapshotEnded(TimeSpan Duration);

internal sealed record SnapshotRequested;

/// <summary>This node's state has diverged, and must be replaced by a snapshot from the leader.</summary>
internal sealed record LeaderStateRequired;

/// <summary>A leader's snapshot is durable and replaces this node's state.</summary>
internal sealed record InstallState(IStateRestore Restore, SnapshotMetadata Metadata);

/// <summary>Writes the pending batch and closes the log cleanly.</summary>
internal sealed record StopStorage(Action Stopped);

/// <summary>
/// Requests an immediate snapshot, because SSTables that a merge has replaced can be deleted only when no snapshot lists them.
/// </summary>
internal sealed record FilesReplaced;

/// <summary>
/// Requests a snapshot after the usual pause between snapshots. The typical reason is that values were moved to other files, and the
/// snapshot must record their new locations.
/// </summary>
internal sealed record ValuesMoved;

/// <summary>The applied entry at this index is unreadable or must be removed from the log, so a snapshot must cover it.</summary>
internal sealed record SnapshotNeeded(long Index);

/// <summary>
/// Journal events deleted before this revision must be erased from the files. The published state is already compacted up to it.
/// </summary>
internal sealed record PurgeRequested(long Revision);

/// <summary>
/// The discard commands that are in the log but not applied yet. An operator sends one (<c>aq give-up</c>) to drop lost values, and it can
/// reject an earlier entry that blocks the state machine because it needs such a value.
/// </summary>
internal sealed record DiscardCommandsChanged(ImmutableArray<LoggedDiscard> Logged);

// To the MaintenanceActor.

internal sealed record TakeSnapshot(IStateCapture Capture, SnapshotMetadata Metadata);

/// <summary>A follower needs a snapshot.</summary>
/// <param name="To">The follower.</param>
/// <param name="Term">The leader's term.</param>
/// <param name="MinIndex">The snapshot must cover at least this index, because the log has no earlier entries.</param>
/// <param name="OutgrewRetention">Whether the follower installed a snapshot, but the entries after it are no longer retained.</param>
internal sealed record SendSnapshot(MemberId To, long Term, long MinIndex, bool OutgrewRetention = false);

/// <summary>The follower no longer needs a snapshot, or this node is no longer the leader.</summary>
internal sealed record CancelSnapshotTransfer(MemberId To);

/// <summary>The core's decision on a received snapshot. <c>Install</c> is null if the snapshot contains nothing new.</summary>
internal sealed record SnapshotDecided(SnapshotMetadata? Install);

/// <summary>Deletes log segments covered by a snapshot.</summary>
internal sealed record TrimLog(Action Trim);

internal sealed record ExportSnapshot(ExportRequest Request);

internal sealed record CancelExport(ExportRequest Request);

/// <summary>A caller has finished reading a snapshot, or stopped early.</summary>
internal sealed record ExportEnded(SnapshotExport Export);

/// <summary>The maintenance disk thread has finished its current job.</summary>
internal sealed record MaintenanceJobCompleted
{
    public static MaintenanceJobCompleted Instance { get; } = new();
}
