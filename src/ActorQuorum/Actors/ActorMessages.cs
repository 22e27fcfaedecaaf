using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.Actors;

// The messages between the actors of one node, by receiver. They are never serialized.

// To the NodeActor. The other actors get ticks too.

/// <summary>Sent once per heartbeat interval.</summary>
internal sealed record NodeTick
{
    public static NodeTick Instance { get; } = new();
}

/// <summary>A write to the log has ended, and commands were waiting for that.</summary>
internal sealed record RoundEnded
{
    public static RoundEnded Instance { get; } = new();
}

internal sealed record RequestCancelled(Request Request);

/// <summary>The effects of a turn of the core that concern requests or duties. A turn that only commits entries has none.</summary>
internal sealed record ElectionTurn(
    ImmutableArray<Refused> Refused, ImmutableArray<ReadReady> Reads, ImmutableArray<RoleChange> RoleChanges, CoreStatus Status)
{
    /// <summary>Null if the turn had no membership effects.</summary>
    public MembershipTurn? Membership { get; init; }
}

internal sealed record MembershipTurn(
    ImmutableArray<ChangeDone> Done, ImmutableArray<ChangeRefused> Refused, ConfigurationInUse? Configuration);

/// <summary>Makes the node reject new requests and fail the pending ones.</summary>
internal sealed record StopNode(Action Stopped, ShutdownReason Reason);

// To the ElectionActor.

/// <summary>The messages from one turn of the NodeActor, in order.</summary>
internal sealed record ElectionWork(ImmutableArray<object> Messages);

// To the StorageActor.

/// <summary>Changes to write to the log, and the commands among them for which a request on this node waits.</summary>
internal sealed record PersistWork(PersistRequest Persist, ImmutableArray<Accepted> Accepted);

/// <summary>This node has appended an entry with the outcomes of these requests, in this order.</summary>
internal sealed record OutcomesAppended(long Index, long Term, long[] RequestIds);

/// <summary>Committed entries to apply, in log order.</summary>
internal sealed record ApplyWork(ImmutableArray<Entry> Entries);

internal sealed record BackgroundWorkDone(TimeSpan StartedAt);

internal sealed record ApplyMore
{
    public static ApplyMore Instance { get; } = new();
}

/// <summary>Background work on the index files has taken a step.</summary>
internal sealed record IndexAdvanced
{
    public static IndexAdvanced Instance { get; } = new();
}

/// <summary>A snapshot was written or abandoned.</summary>
internal sealed record SnapshotEnded(TimeSpan Duration);

internal sealed record SnapshotRequested
{
    public static SnapshotRequested Instance { get; } = new();
}

/// <summary>This node's state is wrong, and the leader's must replace it.</summary>
internal sealed record StateWanted;

/// <summary>A leader's snapshot is durable and replaces this node's state.</summary>
internal sealed record InstallState(IStateRestore Restore, SnapshotMetadata Metadata);

/// <summary>Writes the pending batch and closes the log cleanly.</summary>
internal sealed record StopStorage(Action Stopped);

/// <summary>Asks for a snapshot without the usual pause, so that replaced index files can be deleted.</summary>
internal sealed record FilesReplaced
{
    public static FilesReplaced Instance { get; } = new();
}

/// <summary>Asks for a snapshot with the new locations of moved values, after the usual pause between snapshots.</summary>
internal sealed record ValuesMoved
{
    public static ValuesMoved Instance { get; } = new();
}

/// <summary>An applied entry is unreadable or must leave the log, so a snapshot must replace it.</summary>
internal sealed record SnapshotNeeded(long Index);

/// <summary>Journal data deleted before this revision must leave the files. The published state is compacted there.</summary>
internal sealed record PurgeWanted(long Revision);

/// <summary>The commands in the log that refuse an earlier entry, and that the state machine has not reached yet.</summary>
internal sealed record GiveUpsChanged(ImmutableArray<LoggedGiveUp> Logged);

// To the UpkeepActor.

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

internal sealed record UpkeepDiskDone
{
    public static UpkeepDiskDone Instance { get; } = new();
}
