using ActorQuorum.Etcd;

namespace ActorQuorum;

/// <summary>The reason why a request failed.</summary>
public enum QuorumError
{
    /// <summary>No leader was found before the deadline. The request was not sent, so it is safe to retry.</summary>
    NoLeader,

    /// <summary>A query timed out and is safe to retry. A command fails with <see cref="OutcomeUnknown"/> instead.</summary>
    TimedOut,

    /// <summary>
    /// The command was sent, and retried, but no answer arrived before the deadline. It may have taken effect, or may still do so later.
    /// </summary>
    OutcomeUnknown,

    /// <summary>Too many requests are pending on this node. The request had no effect. Retry later.</summary>
    Overloaded,

    /// <summary>The command exceeds the size limit.</summary>
    TooLarge,

    /// <summary>
    /// The store has reached its quota, or a disk is nearly full. Nothing was changed.
    /// Commands that free space, such as deletes, are still accepted.
    /// </summary>
    NoSpace,

    /// <summary>The former name of <see cref="NoSpace"/>. It is declared second, so that <c>ToString</c> returns the new name.</summary>
    [Obsolete("Use NoSpace.", DiagnosticId = Obsoletion.Id)]
    DiskNearlyFull = NoSpace,

    /// <summary>The node is stopping or has stopped.</summary>
    Stopped,

    /// <summary>The leader is known, but could not be reached in time. The request was not sent, so it is safe to retry.</summary>
    LeaderUnreachable,

    /// <summary>This node is not part of a cluster, because it was removed or has not been added yet.</summary>
    NotAMember,

    /// <summary>Another membership change is in progress. Nothing was changed. Retry later.</summary>
    ChangeInProgress,

    /// <summary>A member with the same id, name or peer address already exists. Nothing was changed.</summary>
    AlreadyAMember,

    /// <summary>No member has this id or name. Nothing was changed.</summary>
    NoSuchMember,

    /// <summary>The member cannot be promoted, because it is not a learner. Nothing was changed.</summary>
    NotALearner,

    /// <summary>The learner has not caught up with the leader yet. Nothing was changed. Retry later.</summary>
    LearnerBehind,

    /// <summary>The change would leave no voters, or too few running voters for a quorum. Nothing was changed.</summary>
    TooFewVoters,

    /// <summary>The cluster already has the maximum number of members. Nothing was changed.</summary>
    TooManyMembers,

    /// <summary>The leader or another reachable member has no processor with this name. Nothing was changed.</summary>
    UnknownProcessor,

    /// <summary>The processor threw an exception or exceeded a limit. All nodes discard its changes.</summary>
    ProcessorFailed,

    /// <summary>
    /// The state machine refused the request, for example because its key is missing or its revision was compacted.
    /// Nothing was changed.
    /// </summary>
    Refused,

    /// <summary>The request needs a feature level that the cluster has not reached. Nothing was changed. Upgrade all members.</summary>
    UpgradeNeeded,
}

/// <summary>Where to look for the cause of a failed request. <see cref="QuorumError"/> says whether it can be retried.</summary>
public enum FailureCause
{
    /// <summary>None of the causes below.</summary>
    Other,

    /// <summary>No node has answered, so nothing is known about the quorum. Check the endpoints, TLS and the network.</summary>
    CannotConnect,

    /// <summary>A node has answered, but it has no leader. Check that a majority of the nodes is running.</summary>
    NoQuorum,

    /// <summary>The login has failed, or the user lacks a permission.</summary>
    NotPermitted,
}

/// <summary>Thrown when a request fails.</summary>
public sealed class QuorumException : Exception
{
    /// <summary>Creates the exception.</summary>
    /// <param name="error">The reason.</param>
    /// <param name="message">The problem, where it occurred, and how to solve it.</param>
    /// <param name="innerException">The cause, if there is one.</param>
    public QuorumException(QuorumError error, string message, Exception? innerException = null)
        : base(message, innerException)
    {
        Error = error;
        Cause = error switch
        {
            QuorumError.NoLeader or QuorumError.LeaderUnreachable => (innerException as QuorumException)?.Cause ?? FailureCause.NoQuorum,
            QuorumError.Refused
                when EtcdErrors.Mentions(message, ErrorCode.Denied, ErrorCode.LoginFailed, ErrorCode.NoUser, ErrorCode.OldToken) =>
                FailureCause.NotPermitted,
            _ => FailureCause.Other,
        };
    }

    /// <summary>The reason why the request failed.</summary>
    public QuorumError Error { get; }

    /// <summary>Tells a missing connection, a missing quorum and a missing permission apart.</summary>
    public FailureCause Cause { get; internal init; }

    /// <summary>Whether the request had no effect, and is worth repeating after a pause.</summary>
    internal bool IsTemporary =>
        Error is QuorumError.NoLeader or QuorumError.LeaderUnreachable or QuorumError.TimedOut or QuorumError.Overloaded;

    /// <summary>Whether the user is logged in, but lacks a permission.</summary>
    internal bool IsKeyDenied => EtcdErrors.Mentions(Message, ErrorCode.Denied);

    internal ErrorCode Code => EtcdErrors.Read(Message);
}
