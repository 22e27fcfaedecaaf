using ActorQuorum.Etcd;
using ActorQuorum.StateMachine.Operations;
using Grpc.Core;

namespace ActorQuorum.Server.Errors;

/// <summary>
/// The gRPC status of each error that the API returns. Codes and texts must match etcd's, because its clients use both to decide whether to
/// retry.
/// </summary>
internal static class ErrorTable
{
    public static Status TooLarge => new(StatusCode.InvalidArgument, "etcdserver: request is too large");

    /// <summary>A member's name or address is invalid.</summary>
    public static Status BadMember => new(StatusCode.InvalidArgument, "etcdserver: given member URLs are invalid");

    public static Status HashedPassword =>
        new(StatusCode.InvalidArgument, "actorquorum: hashedPassword is not supported; send the password in the field password");

    public static Status NoLeader => new(StatusCode.Unavailable, "etcdserver: no leader");

    public static Status NotLeader => new(StatusCode.FailedPrecondition, "etcdserver: not leader");

    /// <summary>The target of a leadership transfer is not a voter in this cluster.</summary>
    public static Status BadSuccessor => new(StatusCode.FailedPrecondition, "etcdserver: bad leader transferee");

    public static Status TransferTimedOut => new(StatusCode.Unavailable, "etcdserver: request timed out, leader transfer took too long");

    /// <summary>Too many requests are waiting, or they need too much memory.</summary>
    public static Status TooManyRequests => new(StatusCode.ResourceExhausted, "etcdserver: too many requests");

    /// <summary>The text of etcd's JSON gateway.</summary>
    public static Status JsonDeadlineExceeded => new(StatusCode.DeadlineExceeded, "context deadline exceeded");

    /// <summary>Grpc.AspNetCore sends the same text when its own timer fires first.</summary>
    public static Status DeadlineExceeded => new(StatusCode.DeadlineExceeded, "Deadline Exceeded");

    public static Status Cancelled => new(StatusCode.Cancelled, "context canceled");

    /// <summary>The request cannot be parsed as the method's message type.</summary>
    public static Status InvalidMessage => new(StatusCode.Internal, Rejection.MalformedMessage.Error);

    /// <summary>
    /// The error for etcd's Go client, which reconnects immediately and sends calls round-robin to all endpoints. It retries a write on the
    /// next endpoint only after this exact text, which means that nothing was sent (isSafeRetryMutableRPC).
    /// </summary>
    public static Status NotSent => new(StatusCode.Unavailable, "there is no connection available");

    /// <summary>The server has a bug. The client gets no details.</summary>
    public static Status InternalError => new(StatusCode.Internal, "actorquorum: internal error; see the server log for details");

    public static Status ToStatus(QuorumError error) => error switch
    {
        QuorumError.NoLeader or QuorumError.LeaderUnreachable => NoLeader,
        QuorumError.TimedOut => new(StatusCode.Unavailable, "etcdserver: request timed out"),
        QuorumError.OutcomeUnknown => new(StatusCode.Unavailable, "etcdserver: request timed out, possibly due to previous leader failure"),
        QuorumError.Overloaded => TooManyRequests,
        QuorumError.TooLarge => TooLarge,
        QuorumError.NoSpace => new(StatusCode.ResourceExhausted, EtcdErrors.NoSpace),
        QuorumError.Stopped => new(StatusCode.Unavailable, "etcdserver: server stopped"),
        QuorumError.NotAMember => new(StatusCode.Unavailable, "actorquorum: this node is not part of a cluster"),
        QuorumError.ChangeInProgress => new(StatusCode.FailedPrecondition, "actorquorum: another membership change is in progress"),
        QuorumError.AlreadyAMember => new(StatusCode.FailedPrecondition, "etcdserver: Peer URLs already exists"),
        QuorumError.NoSuchMember => new(StatusCode.NotFound, "etcdserver: member not found"),
        QuorumError.NotALearner => new(StatusCode.FailedPrecondition, "etcdserver: can only promote a learner member"),
        QuorumError.LearnerBehind =>
            new(StatusCode.FailedPrecondition, "etcdserver: can only promote a learner member which is in sync with leader"),
        QuorumError.TooFewVoters =>
            new(StatusCode.FailedPrecondition, "etcdserver: re-configuration failed due to not enough started members"),
        QuorumError.TooManyMembers =>
            new(StatusCode.FailedPrecondition, "actorquorum: the cluster already has the maximum number of members"),
        QuorumError.UnknownProcessor => new(StatusCode.Unimplemented, "actorquorum: there is no processor with this name"),
        QuorumError.ProcessorFailed => new(StatusCode.Aborted, "actorquorum: the processor failed, and its changes were discarded"),
        QuorumError.Refused => new(StatusCode.InvalidArgument, "actorquorum: the request was rejected"),
        QuorumError.UpgradeNeeded => new(StatusCode.FailedPrecondition, EtcdErrors.NeedsUpgrade),
        _ => new(StatusCode.Internal, $"actorquorum: {error}, an error that etcd's API does not define"),
    };

    /// <summary>
    /// Rewords a temporary failure of a login or a new stream as "actorquorum: try again: …" with the code UNAVAILABLE, which etcd's Go
    /// client retries. With the original error, that client would cancel its watches in three cases: the code is RESOURCE_EXHAUSTED, a
    /// stream fails with "no leader", or a login fails with any of etcd's own messages.
    /// </summary>
    public static Status TryAgain(Status cause) => TryAgain(cause.Detail[(cause.Detail.IndexOf(' ', StringComparison.Ordinal) + 1)..]);

    /// <summary>The call had no effect, and can succeed later or on another member.</summary>
    public static Status TryAgain(string reason) => new(StatusCode.Unavailable, $"actorquorum: try again: {reason}");

    /// <summary>Creates an error that etcd does not define.</summary>
    public static RpcException Failure(StatusCode code, string reason) => new Status(code, $"actorquorum: {reason}").ToException();

    public static RpcException Invalid(string problem) => Failure(StatusCode.InvalidArgument, problem);

    public static RpcException Unsupported(string limitation) => Failure(StatusCode.Unimplemented, $"this kind of node {limitation}");

    public static RpcException ToException(this Status status) => new(status, status.Detail);

    public static RpcException ToException(this Rejection rejection) =>
        new Status((StatusCode)rejection.Code, rejection.Error).ToException();

    /// <exception cref="RpcException">The store rejected the command.</exception>
    public static CommandResult OrThrow(this CommandResult result) =>
        result.IsSuccess ? result : throw new Status((StatusCode)result.Code, result.Error ?? "").ToException();
}
