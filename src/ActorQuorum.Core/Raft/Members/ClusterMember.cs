namespace ActorQuorum.Core.Raft.Members;

/// <summary>A member as recorded in a Raft cluster configuration: its role, data directory and addresses.</summary>
/// <param name="Id">The member's id.</param>
/// <param name="Incarnation">The number that identifies the member's data directory; zero until the cluster has recorded it.</param>
internal sealed record ClusterMember(MemberId Id, ulong Incarnation)
{
    /// <summary>Whether the member is a voter. During joint consensus, this refers to C_new.</summary>
    public bool IsVoter { get; init; }

    /// <summary>Whether the member is a voter in C_old during joint consensus (Raft §6).</summary>
    public bool IsOutgoing { get; init; }

    /// <summary>
    /// The index of the entry that added the member; zero for initial members. A member that is removed and added again gets a new session,
    /// so that the leader can ignore replies from the earlier session.
    /// </summary>
    public long Session { get; init; }

    /// <summary>
    /// How long the leader waits for the member to catch up before cancelling its promotion; zero if no promotion is pending.
    /// </summary>
    public TimeSpan Timeout { get; init; }

    public MemberContact Contact { get; init; } = MemberContact.Unknown;

    public bool IsLearner => !IsVoter && !IsOutgoing;

    /// <summary>Whether this learner will be promoted once it and all members added with it have caught up.</summary>
    public bool IsPending => IsLearner && Timeout > TimeSpan.Zero;
}
