using System.Collections.Immutable;

namespace ActorQuorum.Core.Raft.Members;

/// <summary>A member to add. Its id must not be in use.</summary>
internal sealed record Newcomer(MemberId Id, MemberContact Contact);

/// <summary>A requested membership change. All change types are declared in this file.</summary>
internal abstract partial record MembershipChange;

/// <summary>
/// Adds members as learners, and promotes them together once all have caught up. The request completes as soon as they are learners,
/// because the caller starts their processes only afterwards. They remain learners if they do not catch up within the timeout.
/// </summary>
internal sealed record AttachMembers(ImmutableArray<Newcomer> Newcomers, TimeSpan Timeout) : MembershipChange
{
    /// <summary>The longest timeout that a log entry can hold. It never expires.</summary>
    public static readonly TimeSpan Forever = TimeSpan.FromDays(365);
}

/// <summary>Adds non-voting members, which remain learners until they are explicitly promoted.</summary>
internal sealed record AddLearners(ImmutableArray<Newcomer> Newcomers) : MembershipChange;

/// <summary>Turns learners that have caught up into voters.</summary>
internal sealed record PromoteMembers(ImmutableArray<MemberId> Members) : MembershipChange;

/// <summary>Removes voters or learners.</summary>
internal sealed record DetachMembers(ImmutableArray<MemberId> Members) : MembershipChange;

/// <summary>Changes a member's name or addresses. An empty string leaves the current value unchanged.</summary>
internal sealed record UpdateContact(MemberId Member, MemberContact Contact) : MembershipChange;

/// <summary>Why a membership change was rejected or failed.</summary>
internal enum MembershipRejection
{
    /// <summary>
    /// This node is not the leader, or is transferring leadership before its own removal. Nothing was changed. Retry on the leader.
    /// </summary>
    NotLeader = 0,

    /// <summary>
    /// The leader has not yet committed an entry in its term or heard from the other members. Nothing was changed. Retry shortly.
    /// </summary>
    NotReady = 1,

    ChangeInProgress = 2,

    /// <summary>The member already exists, or another member has its address.</summary>
    AlreadyMember = 3,

    NoSuchMember = 4,

    /// <summary>The learner has not caught up, or has never responded.</summary>
    LearnerNotReady = 5,

    /// <summary>The member is already a voter.</summary>
    NotLearner = 6,

    /// <summary>No voter would remain.</summary>
    LastVoter = 7,

    /// <summary>The cluster would have too many members.</summary>
    TooMany = 8,

    /// <summary>The leader cannot reach a majority of the new voters, so the change could never complete.</summary>
    NoMajority = 9,

    /// <summary>The leader lost leadership after starting the change. The change may still take effect.</summary>
    OutcomeUnknown = 10,

    /// <summary>A member has no id, or its name or an address is too long.</summary>
    Malformed = 11,
}
