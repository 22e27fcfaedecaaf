using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;

namespace ActorQuorum.Core.Raft.Messages;

/// <summary>A message between members. All message types are declared in this file.</summary>
/// <param name="Group">The Raft group. One process can host many.</param>
/// <param name="From">The sender.</param>
/// <param name="To">The receiver.</param>
/// <param name="Term">The sender's current term.</param>
/// <param name="Incarnation">
/// The number that identifies the sender's data directory. A reply counts for a quorum only if the configuration has the same number.
/// </param>
internal abstract record RaftMessage(int Group, MemberId From, MemberId To, long Term, ulong Incarnation);

/// <summary>Requests a vote (Raft §5.2) or a non-binding pre-vote (dissertation §9.6).</summary>
/// <remarks>
/// A pre-vote carries the candidate's current term but asks about the next term. <paramref name="IsTransfer"/> means that the leader
/// requested this election (dissertation §3.10), so members may vote even though they have heard from that leader recently.
/// </remarks>
internal sealed record RequestVote(
    int Group, MemberId From, MemberId To, long Term, ulong Incarnation,
    long LastLogIndex, long LastLogTerm, bool IsPreVote, bool IsTransfer)
    : RaftMessage(Group, From, To, Term, Incarnation)
{
    /// <inheritdoc cref="AppendEntriesReply.CopyId"/>
    public ulong CopyId { get; init; }
}

/// <summary>The reply to <see cref="RequestVote"/>. <paramref name="RequestTerm"/> echoes the term of the request.</summary>
internal sealed record RequestVoteReply(
    int Group, MemberId From, MemberId To, long Term, ulong Incarnation,
    long RequestTerm, bool IsGranted, bool IsPreVote)
    : RaftMessage(Group, From, To, Term, Incarnation)
{
    /// <summary>
    /// Whether the sender runs on a copied data directory (<see cref="RaftCore.IsCopy"/>), which may lack acknowledged entries, and no
    /// operator has allowed its vote to complete a majority.
    /// </summary>
    public bool IsCopy { get; init; }

    /// <summary>Whether the sender runs on a copied data directory whose vote an operator has allowed to complete a majority.</summary>
    public bool IsConfirmedCopy { get; init; }

    /// <inheritdoc cref="AppendEntriesReply.CopyId"/>
    public ulong CopyId { get; init; }

    /// <summary>Echoes <see cref="RequestVote.CopyId"/>.</summary>
    public ulong RequestCopyId { get; init; }
}

/// <summary>Replicates zero or more consecutive entries that follow <paramref name="PreviousIndex"/> (Raft §5.3).</summary>
internal sealed record AppendEntries(
    int Group, MemberId From, MemberId To, long Term, ulong Incarnation,
    long PreviousIndex, long PreviousTerm, ImmutableArray<Entry> Entries, long CommitIndex)
    : RaftMessage(Group, From, To, Term, Incarnation)
{
    /// <summary>
    /// The index of the entry that added the follower. The reply echoes it, so that the leader can ignore replies from before the member
    /// was removed and added again.
    /// </summary>
    public long Session { get; init; }

    /// <summary>
    /// A hash of the initial members of the leader's cluster (<see cref="HardState.ComputeFingerprint"/>); zero if unknown.
    /// </summary>
    public ulong Founding { get; init; }
}

/// <summary>The reply to <see cref="AppendEntries"/>.</summary>
/// <remarks>
/// On success, <paramref name="MatchIndex"/> is the last index that matches the leader's log and is durable. On failure, it is the
/// rejected previous index, and the hint identifies the follower's last entry that may still match.
/// </remarks>
internal sealed record AppendEntriesReply(
    int Group, MemberId From, MemberId To, long Term, ulong Incarnation,
    bool IsSuccess, long MatchIndex, long HintIndex, long HintTerm, bool CanVote)
    : RaftMessage(Group, From, To, Term, Incarnation)
{
    public long Session { get; init; }

    /// <summary>The ID of the sender's start on an unconfirmed copy of its data directory, and otherwise zero.</summary>
    public ulong CopyId { get; init; }

    /// <summary>Whether nobody waits for these entries on the follower, which can therefore learn of their commit later.</summary>
    public bool DeclinesCommitNotice { get; init; }
}

/// <summary>
/// Keeps a follower from starting an election. The commit index is capped at the last entry that the follower is known to have.
/// The reply echoes <paramref name="Round"/>, which lets the leader confirm its leadership for reads (Raft §8).
/// </summary>
internal sealed record Heartbeat(
    int Group, MemberId From, MemberId To, long Term, ulong Incarnation, long CommitIndex, long Round)
    : RaftMessage(Group, From, To, Term, Incarnation)
{
    /// <summary>The round of a heartbeat that only reports a new commit index, and needs no reply.</summary>
    public const long CommitNotice = 0;

    /// <summary>The index of the entry that added the follower, echoed in the reply as for <see cref="AppendEntries"/>.</summary>
    public long Session { get; init; }

    /// <summary>
    /// A hash of the initial members of the leader's cluster (<see cref="HardState.ComputeFingerprint"/>); zero if unknown.
    /// </summary>
    public ulong Founding { get; init; }

    /// <summary>The term of the entry at the commit index; zero if unknown.</summary>
    public long CommitTerm { get; init; }

    /// <summary>The highest incarnation of the follower that the leader knows; zero if unknown.</summary>
    public ulong KnownIncarnation { get; init; }

    /// <summary>The <see cref="HeartbeatReply.CopyId"/> of a follower that has caught up and counts for quorums again, or zero.</summary>
    public ulong CaughtUpCopyId { get; init; }

    /// <summary>The leader's own priority.</summary>
    public int Priority { get; init; } = Candidacy.DefaultPriority;

    /// <summary>The applied index and revision of the leader's state machine, or null. The core neither sets nor reads it.</summary>
    public RevisionMark? Applied { get; init; }
}

/// <summary>The revision of a member's state machine after an entry.</summary>
internal sealed record RevisionMark(long Index, long Revision)
{
    /// <summary>The term of the entry; zero if not stated.</summary>
    public long Term { get; init; }
}

/// <summary>The reply to <see cref="Heartbeat"/>. It contains no log index, because it never waits for the disk.</summary>
internal sealed record HeartbeatReply(
    int Group, MemberId From, MemberId To, long Term, ulong Incarnation, long Round, bool CanVote)
    : RaftMessage(Group, From, To, Term, Incarnation)
{
    public long Session { get; init; }

    /// <inheritdoc cref="AppendEntriesReply.CopyId"/>
    public ulong CopyId { get; init; }

    public MemberHealthIssue HealthIssue { get; init; }

    /// <summary>
    /// The follower's suitability as the next leader. Null if both members have the default priority and the follower's disk is not slow,
    /// or if the follower's release does not support priorities.
    /// </summary>
    public Candidacy? Candidacy { get; init; }
}

/// <summary>Tells an up-to-date follower to start an election immediately (dissertation §3.10).</summary>
internal sealed record TimeoutNow(int Group, MemberId From, MemberId To, long Term, ulong Incarnation)
    : RaftMessage(Group, From, To, Term, Incarnation);

/// <summary>A node's progress in bootstrapping its cluster.</summary>
internal enum FoundingPhase
{
    /// <summary>The node has not heard from all initial members yet.</summary>
    Gathering = 0,

    /// <summary>The node has stored the complete list of initial members.</summary>
    Prepared = 1,

    /// <summary>The node can vote and counts for quorums.</summary>
    Proven = 2,
}

/// <summary>
/// Announces the ID of a node's data directory (<see cref="Voter.Incarnation"/>), which the cluster must record before the node may vote.
/// It is resent until then. <paramref name="View"/> lists the initial members that the sender has stored.
/// </summary>
internal sealed record Introduction(
    int Group, MemberId From, MemberId To, long Term, ulong Incarnation, FoundingPhase Phase, ImmutableArray<Voter> View)
    : RaftMessage(Group, From, To, Term, Incarnation)
{
    /// <summary>The sender's name and addresses, if provided. The leader writes them to the configuration.</summary>
    public MemberContact? Contact { get; init; }
}
