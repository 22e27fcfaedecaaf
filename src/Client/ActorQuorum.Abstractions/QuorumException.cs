using ActorQuorum.Etcd;

namespace ActorQuorum;

/// <summary>The reason why a request failed, which determines whether it is safe to retry (docs/reference/errors.md).</summary>
public enum QuorumError
{
    /// <summary>No leader was found before the deadline. The request was not sent, so it is safe to retry.</summary>
    NoLeader,

    /// <summary>A read timed out and is safe to retry. A write that times out fails with <see cref="OutcomeUnknown"/> instead.</summary>
    TimedOut,

    /// <summary>
    /// The write was sent, but no response arrived before the deadline despite retries. It may have taken effect, or may still do so later.
    /// Retry it only if it has an idempotency key (<see cref="Stores.QuorumStore.WithIdempotencyKey"/>).
    /// </summary>
    OutcomeUnknown,

    /// <summary>
    /// The cluster has too many pending requests, watches or idempotency keys, or is slowing down writes (backpressure). The request had no
    /// effect, so retry it later.
    /// </summary>
    Overloaded,

    /// <summary>The request or its result exceeds a size limit. Nothing was changed.</summary>
    TooLarge,

    /// <summary>
    /// The store has reached its quota, or a disk is nearly full. Nothing was changed.
    /// Commands that free space, such as deletes, are still accepted.
    /// </summary>
    NoSpace,

    /// <summary>
    /// The node is stopping or has stopped, or the client was disposed. A write that was in progress when its client was disposed may still
    /// take effect.
    /// </summary>
    Stopped,

    /// <summary>The leader is known, but could not be reached in time. The request was not sent, so it is safe to retry.</summary>
    LeaderUnreachable,

    /// <summary>This node is not part of a cluster, because it was removed or has not been added yet.</summary>
    NotAMember,

    /// <summary>Another membership change is in progress. Nothing was changed. Retry later.</summary>
    ChangeInProgress,

    /// <summary>A member with the same ID, name or peer address already exists. Nothing was changed.</summary>
    AlreadyAMember,

    /// <summary>No member has this ID or name. Nothing was changed.</summary>
    NoSuchMember,

    /// <summary>The member cannot be promoted, because it is not a learner. Nothing was changed.</summary>
    NotALearner,

    /// <summary>The learner has not caught up with the leader yet. Nothing was changed. Retry later.</summary>
    LearnerBehind,

    /// <summary>The change would leave no voters, or too few running voters for a quorum. Nothing was changed.</summary>
    TooFewVoters,

    /// <summary>The cluster already has the maximum number of members. Nothing was changed.</summary>
    TooManyMembers,

    /// <summary>
    /// The leader or another reachable member has no processor (an application's command handler) with this name. Nothing was changed.
    /// </summary>
    UnknownProcessor,

    /// <summary>The processor threw an exception or exceeded a limit, so its changes were discarded.</summary>
    ProcessorFailed,

    /// <summary>
    /// The request was rejected, for example because it is invalid, its lease does not exist, or the user lacks a permission. Nothing was
    /// changed.
    /// </summary>
    Refused,

    /// <summary>The request needs a feature level that the cluster has not reached. Nothing was changed. Upgrade all members.</summary>
    UpgradeNeeded,
}

/// <summary>
/// Classifies a failed request for diagnostics: connectivity, quorum or permissions. To decide whether to retry, use
/// <see cref="QuorumError"/>.
/// </summary>
public enum FailureCause
{
    /// <summary>None of the causes below.</summary>
    Other,

    /// <summary>No node responded, so the state of the cluster is unknown. Check the endpoints, the TLS settings and the network.</summary>
    CannotConnect,

    /// <summary>A node responded, but it has no leader. Check that a majority of the members is running and connected.</summary>
    NoQuorum,

    /// <summary>The login failed, or the user lacks a permission.</summary>
    NotPermitted,
}

/// <summary>
/// Thrown when a request to a node or a cluster fails. <see cref="Error"/> indicates whether it is safe to retry the request.
/// </summary>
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

    /// <summary>Distinguishes a connection failure, a lost quorum and a missing permission, for diagnostics.</summary>
    public FailureCause Cause { get; internal init; }

    /// <summary>
    /// Whether the request failed because of an outage, an overload or another state that passes, so that it may succeed later.
    /// </summary>
    /// <remarks>
    /// This includes <see cref="QuorumError.OutcomeUnknown"/>, after which the write may have taken effect, so retry only what is safe to
    /// repeat. It also includes <see cref="QuorumError.Stopped"/> from a node, whose requests can succeed on another replica or after a
    /// restart, so a retry loop must observe the host's cancellation token. The error of a disposed client is not transient.
    /// </remarks>
    public bool IsTransient => IsTemporary || Error switch
    {
        QuorumError.OutcomeUnknown or QuorumError.ChangeInProgress or QuorumError.LearnerBehind => true,
        QuorumError.Stopped => GetBaseException() is not ObjectDisposedException,
        _ => false,
    };

    /// <summary>
    /// Whether a write was rejected because the lease that it names has expired or was revoked. Nothing was changed. This can happen before
    /// <c>HeldLease.Lost</c> is cancelled, and the remedy is the same: continue with a new lease.
    /// </summary>
    public bool IsLeaseNotFound => Error == QuorumError.Refused && Code == ErrorCode.NoSuchLease;

    /// <summary>Whether the request had no effect, and may succeed on the same node or client after a delay.</summary>
    internal bool IsTemporary =>
        Error is QuorumError.NoLeader or QuorumError.LeaderUnreachable or QuorumError.TimedOut or QuorumError.Overloaded;

    /// <summary>Whether the user is logged in, but lacks a permission.</summary>
    internal bool IsKeyDenied => EtcdErrors.Mentions(Message, ErrorCode.Denied);

    internal ErrorCode Code => EtcdErrors.Read(Message);

    /// <summary>Wraps this exception in one with the same error and cause, and by default the same message.</summary>
    internal QuorumException Wrap(string? message = null) => new(Error, message ?? Message, this) { Cause = Cause };
}
