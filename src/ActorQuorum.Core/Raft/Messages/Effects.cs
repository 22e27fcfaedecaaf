using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;

namespace ActorQuorum.Core.Raft.Messages;

/// <summary>A proposal was appended to this leader's log. It is not committed yet.</summary>
/// <param name="RequestId">The caller's id for the request.</param>
/// <param name="Index">The index of the entry.</param>
/// <param name="Term">The term of the entry. The command took effect only if an entry with this index and term is applied.</param>
internal readonly record struct Accepted(long RequestId, long Index, long Term);

/// <summary>
/// A request was rejected and had no effect, because this node is not the leader, is transferring leadership, or is overloaded.
/// </summary>
/// <param name="RequestId">The caller's id for the request.</param>
/// <param name="IsOverloaded">Whether the node is the leader, but has too many uncommitted entries.</param>
internal readonly record struct Refused(long RequestId, bool IsOverloaded = false);

/// <summary>Reads that can be served once the state machine has applied the read index, <paramref name="Index"/> (Raft §8).</summary>
internal readonly record struct ReadReady(long Index, ImmutableArray<long> RequestIds);

/// <summary>A membership change has been committed, so the caller's request is complete.</summary>
internal readonly record struct ChangeDone(long RequestId, Membership Membership);

/// <summary>
/// A membership change failed. It may still take effect only if the reason is <see cref="MembershipRejection.OutcomeUnknown"/>.
/// </summary>
internal readonly record struct ChangeRefused(long RequestId, MembershipRejection Refusal, string Text);

/// <summary>Reports that the cluster configuration has changed or has been committed.</summary>
/// <param name="Latest">The latest configuration in the log, which is in force.</param>
/// <param name="IsCommitted">Whether it is known to be committed.</param>
/// <param name="Departing">Removed members that have not learned of their removal yet. Keep them connected while they are listed.</param>
internal sealed record ConfigurationInUse(Membership Latest, bool IsCommitted, ImmutableArray<ClusterMember> Departing);

/// <summary>Why a node changed its role or its leader.</summary>
internal enum RoleCause
{
    /// <summary>No message from a leader arrived before the election deadline.</summary>
    LeaderSilent,

    /// <summary>A quorum would vote for this node.</summary>
    PreVotesWon,

    /// <summary>A quorum voted for this node.</summary>
    VotesWon,

    /// <summary>A majority denied this node its vote, or the election timed out.</summary>
    ElectionLost,

    /// <summary>A message with a higher term arrived.</summary>
    HigherTerm,

    /// <summary>A message from the leader of the term arrived.</summary>
    LeaderHeard,

    /// <summary>The leader stopped receiving replies from a quorum (dissertation §6.2).</summary>
    QuorumLost,

    /// <summary>The previous leader transferred its leadership to this node.</summary>
    HandedOver,

    /// <summary>The leader is not a voter in the committed configuration, usually because it was removed (Raft §6).</summary>
    Detached,
}

/// <summary>A change of role, term or leader, with the details needed for logging.</summary>
/// <param name="From">The previous role.</param>
/// <param name="To">The new role.</param>
/// <param name="Term">The new term.</param>
/// <param name="Leader">The new leader, or none.</param>
/// <param name="Cause">The cause.</param>
/// <param name="Other">The member that caused the change, such as the silent leader or the sender of a message, or none.</param>
/// <param name="Silence">The time since the last message from the leader.</param>
/// <param name="Votes">The members that voted for this node.</param>
internal sealed record RoleChange(
    Role From, Role To, long Term, MemberId Leader, RoleCause Cause, MemberId Other, TimeSpan Silence, ImmutableArray<MemberId> Votes);

/// <summary>
/// The output of the Raft core for one batch of inputs (a turn), like <c>Ready</c> in etcd's Raft library: the work that the node's actors
/// must carry out after <see cref="RaftCore.EndTurn"/>. Each core clears and reuses a single instance.
/// </summary>
internal sealed class Effects
{
    public List<RaftMessage> Messages { get; } = [];

    /// <summary>The changes to write to disk, or null. Requests from successive turns must be written in order.</summary>
    public PersistRequest? Persist { get; set; }

    /// <summary>Entries to apply. They are committed and durable on this node.</summary>
    public ImmutableArray<Entry> Apply { get; set; } = [];

    /// <summary>Entries to read from the disk. Complete each read with <see cref="EntriesRead"/>.</summary>
    public List<LogRead> LogReads { get; } = [];

    public List<Accepted> Accepted { get; } = [];

    public List<Refused> Refused { get; } = [];

    /// <summary>Reads whose index was confirmed.</summary>
    public List<ReadReady> Reads { get; } = [];

    /// <summary>Changes of role, term or leader, in order.</summary>
    public List<RoleChange> RoleChanges { get; } = [];

    public List<ChangeDone> ChangesDone { get; } = [];

    public List<ChangeRefused> ChangesRefused { get; } = [];

    /// <summary>The current configuration, if it changed. The first turn always returns it.</summary>
    public ConfigurationInUse? Configuration { get; set; }

    /// <summary>
    /// Followers that need a snapshot. Report each outcome with <see cref="SnapshotSent"/> or <see cref="SnapshotFailed"/>.
    /// </summary>
    public List<MemberId> SnapshotRequests { get; } = [];

    /// <summary>A snapshot to store and install; null if there is none. Report completion with <see cref="SnapshotInstalled"/>.</summary>
    public SnapshotMetadata? InstallSnapshot { get; set; }

    public void Clear()
    {
        Messages.Clear();
        Persist = null;
        Apply = [];
        LogReads.Clear();
        Accepted.Clear();
        Refused.Clear();
        Reads.Clear();
        RoleChanges.Clear();
        ChangesDone.Clear();
        ChangesRefused.Clear();
        Configuration = null;
        SnapshotRequests.Clear();
        InstallSnapshot = null;
    }
}
