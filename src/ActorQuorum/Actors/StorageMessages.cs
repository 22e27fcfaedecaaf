using System.Collections.Immutable;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.StateMachine.Requests;

namespace ActorQuorum.Actors;

/// <summary>Changes to write to the log, and the commands among them for which a request on this node waits.</summary>
internal sealed record PersistWork(PersistRequest Persist, ImmutableArray<Accepted> Accepted);

/// <summary>Committed entries to apply, in log order.</summary>
internal sealed record ApplyWork(ImmutableArray<Entry> Entries);

internal sealed record BackgroundWorkDone(TimeSpan StartedAt);

internal sealed record ApplyMore
{
    public static ApplyMore Instance { get; } = new();
}

/// <summary>A snapshot was written or abandoned.</summary>
internal sealed record SnapshotEnded(TimeSpan Duration);

internal sealed record SnapshotRequested
{
    public static SnapshotRequested Instance { get; } = new();
}

/// <summary>A leader's snapshot is durable and replaces this node's state.</summary>
internal sealed record InstallState(IStateRestore Restore, SnapshotMetadata Metadata);

/// <summary>Writes the pending batch and closes the log cleanly.</summary>
internal sealed record StopStorage(Action Stopped);

/// <summary>Asks for a snapshot with the new locations of moved values, after the usual pause between snapshots.</summary>
internal sealed record ValuesMoved
{
    public static ValuesMoved Instance { get; } = new();
}

/// <summary>An applied entry cannot be read from the log, so a snapshot must replace it.</summary>
internal sealed record SnapshotNeeded(long Index);

/// <summary>The commands in the log that refuse an earlier entry, and that the state machine has not reached yet.</summary>
internal sealed record GiveUpsChanged(ImmutableArray<LoggedGiveUp> Logged);
