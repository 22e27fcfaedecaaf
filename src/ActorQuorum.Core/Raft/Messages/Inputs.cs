using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;

namespace ActorQuorum.Core.Raft.Messages;

/// <summary>
/// An input to <see cref="RaftCore.Step"/>: a timer tick, a peer's message, a client's request, or the completion of I/O that the core has
/// requested. All input types are declared in this file.
/// </summary>
internal abstract record RaftInput;

internal sealed record Tick : RaftInput
{
    public static Tick Instance { get; } = new();
}

internal record Received(RaftMessage Message) : RaftInput;

/// <summary>A client wants to replicate a command.</summary>
internal sealed record Propose(long RequestId, ReadOnlyMemory<byte> Payload) : RaftInput
{
    /// <summary>The only term in which the command may enter the log; zero for any term.</summary>
    public long OnlyInTerm { get; init; }

    public EntryKind Kind { get; init; } = EntryKind.Command;

    /// <summary>Whether the limit for uncommitted entries does not apply, because the caller has a limit of its own.</summary>
    public bool IsExemptFromLimit { get; init; }
}

/// <summary>A client needs an index for a linearizable read.</summary>
internal sealed record Read(long RequestId) : RaftInput
{
    /// <summary>Whether the read can wait for the next regular heartbeat instead of triggering an extra round.</summary>
    public bool CanWait { get; init; }

    public ReadWitness? Witness { get; init; }
}

/// <summary>
/// The follower that has forwarded a linearizable read, with the term that it had after the read began. This confirms the leader's term
/// just as a heartbeat reply would.
/// </summary>
internal readonly record struct ReadWitness(MemberId Member, ulong Incarnation, long Term);

/// <summary>A <see cref="PersistRequest"/> and all earlier ones are durable. The three values are copied from that request.</summary>
internal sealed record Persisted(long LastIndex, long Generation, long Sequence) : RaftInput;

/// <summary>The result of a <see cref="LogRead"/>.</summary>
internal sealed record EntriesRead(MemberId Reader, ImmutableArray<Entry> Entries) : RaftInput;

/// <summary>
/// An applied entry must not be sent, for example because it is corrupt on the disk. Followers get the next snapshot instead.
/// </summary>
internal sealed record EntryUnusable(long Index) : RaftInput;

/// <summary>The state machine has applied all entries up to an index.</summary>
internal sealed record Applied(long Index) : RaftInput;

/// <summary>The connection to a member was lost. The last messages to it may not have arrived.</summary>
internal sealed record Unreachable(MemberId Peer) : RaftInput;

/// <summary>A request to transfer this node's leadership (dissertation §3.10).</summary>
/// <param name="Successor">The next leader, or none for the voter with the highest priority and the longest log.</param>
internal sealed record HandOver(MemberId Successor) : RaftInput
{
    /// <summary>Lets the node choose the next leader.</summary>
    public static HandOver Instance { get; } = new(MemberId.None);
}

/// <summary>A request to change the membership.</summary>
internal sealed record ChangeMembers(long RequestId, MembershipChange Change) : RaftInput;

/// <summary>This node has stored a snapshot, so the log entries that the snapshot covers can be compacted.</summary>
internal sealed record SnapshotTaken(long Index) : RaftInput;

/// <summary>A requested snapshot has been sent in full. The follower replies after installing it.</summary>
internal sealed record SnapshotSent(MemberId To, SnapshotMetadata Metadata) : RaftInput;

/// <summary>A requested snapshot could not be sent.</summary>
internal sealed record SnapshotFailed(MemberId To) : RaftInput;

/// <summary>A complete, valid snapshot has arrived from the leader of <paramref name="Term"/>.</summary>
internal sealed record SnapshotArrived(MemberId From, long Term, SnapshotMetadata Metadata) : RaftInput
{
    /// <summary>Whether the state machine cannot apply its next entry, and so needs the snapshot even if the log has its entries.</summary>
    public bool IsNeededToApply { get; init; }

    /// <summary>Whether the state cannot be read, so that even a snapshot of the last applied entry is needed.</summary>
    public bool IsStateDamaged { get; init; }
}

/// <summary>The snapshot that the core asked to install is durable, and the state machine has been restored from it.</summary>
internal sealed record SnapshotInstalled(SnapshotMetadata Metadata) : RaftInput;
