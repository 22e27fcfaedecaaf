using ActorQuorum.Client.Transport;
using ActorQuorum.Etcd;
using Grpc.Core;

namespace ActorQuorum.Client.Calls;

/// <summary>Why a call failed. This determines whether it can be retried.</summary>
internal enum CallFailure
{
    /// <summary>There was no connection, so the request was never sent.</summary>
    NotSent,

    /// <summary>The server rejected the request because it has no leader or is no longer a member. The request has no effect.</summary>
    NotAccepted,

    /// <summary>The server cannot serve the request at the moment. The request may still take effect.</summary>
    Unavailable,

    /// <summary>The request was sent, but no response arrived.</summary>
    ResponseLost,

    /// <summary>
    /// The server does not accept this request at this address or from this machine. The request had no effect, and another endpoint
    /// may accept it.
    /// </summary>
    WrongEndpoint,

    /// <summary>The server rejected the request. Other nodes would reject it too.</summary>
    Rejected,

    /// <summary>No endpoint accepted the request, so it had no effect.</summary>
    NoQuorum,
}

/// <summary>
/// The failure of a gRPC call to one endpoint or to all of them, classified so that <c>Failover</c> can decide whether a retry is
/// safe. <see cref="ClientGateway"/> converts it to a public exception.
/// </summary>
internal sealed class CallFailedException(CallFailure failure, string message, Exception? innerException = null)
    : Exception(message, innerException)
{
    public CallFailure Failure { get; } = failure;

    /// <summary>The address of the endpoint that failed, or null if all endpoints failed.</summary>
    public string? Address { get; init; }

    /// <summary>Whether the TLS settings of client and server probably do not match.</summary>
    public bool IsTlsError { get; init; }

    /// <summary>Whether no endpoint has responded, so that nothing is known about the quorum.</summary>
    public bool IsUnreachable { get; init; }

    /// <summary>Whether all endpoints failed, but at least one may recover soon because it is down, is starting or has no leader.</summary>
    public bool IsTemporary { get; init; }

    /// <summary>Whether retrying is pointless, because this endpoint would fail in the same way again.</summary>
    public bool IsPermanent { get; init; }

    public Status? Status => (InnerException as RpcException)?.Status;

    public bool MayHaveEffect => Failure is CallFailure.Unavailable or CallFailure.ResponseLost;

    /// <summary>Whether the node has rejected the request itself, or does not serve such requests at this endpoint.</summary>
    public bool IsRejection => Failure is CallFailure.Rejected or CallFailure.WrongEndpoint;

    /// <summary>Whether the server itself has reported that the request timed out.</summary>
    public bool HasTimedOutOnServer => Status?.Detail.StartsWith("etcdserver: request timed out", StringComparison.Ordinal) == true;

    public ErrorCode Code => EtcdErrors.Read(Status?.Detail ?? Message);

    /// <summary>
    /// Whether the replicated state machine itself rejected a write, for example because its lease does not exist. The write then had no
    /// effect in any attempt, because the state machine would have returned the stored result of an earlier attempt that succeeded.
    /// </summary>
    public bool IsFromStateMachine => Failure == CallFailure.Rejected && Status?.StatusCode switch
    {
        StatusCode.NotFound or StatusCode.OutOfRange or StatusCode.Aborted => true,
        StatusCode.FailedPrecondition => Code != ErrorCode.NeedsUpgrade,
        _ => Code is ErrorCode.NoSuchKey,
    };

    /// <summary>
    /// Whether the server lacks the gRPC method or the feature level (cluster-wide version) that it needs. Most plain HTTP responses below
    /// 500 also mean that, because an application that embeds a node passes an unknown gRPC path to its own HTTP routes. A combined failure
    /// lacks the method if any endpoint does.
    /// </summary>
    public bool LacksMethod => Status?.StatusCode == StatusCode.Unimplemented || Code == ErrorCode.NeedsUpgrade
        // A timeout (408), an oversized request (413) and throttling (429) say nothing about the method.
        || NonGrpcResponse.GetHttpStatus(InnerException as RpcException) is < 500 and not (408 or 413 or 429)
        || Causes.Exists(cause => cause.LacksMethod);

    /// <summary>The failures of the individual endpoints, if all have failed.</summary>
    private List<CallFailedException> Causes { get; init; } = [];

    /// <summary>
    /// Whether this endpoint's failure is probably transient. Two kinds are not: a node that belongs to no cluster, and an internal server
    /// error. The latter is classified as <see cref="CallFailure.Unavailable"/>, but lacks the gRPC status Unavailable that a stopping node
    /// or a proxy returns.
    /// </summary>
    private bool IsTransient =>
        Code != ErrorCode.NoCluster && (Failure != CallFailure.Unavailable || Status?.StatusCode == StatusCode.Unavailable);

    public static CallFailedException UpgradeNeeded() => new(CallFailure.Rejected, EtcdErrors.NeedsUpgrade) { Address = "the cluster" };

    /// <summary>
    /// Combines the failures of the last round of attempts. Where the deadline cut an endpoint's attempt short, that endpoint's rejection
    /// from the previous round is reported instead, because it shows the cause.
    /// </summary>
    public static CallFailedException Combine(List<CallFailedException> failures, List<CallFailedException>? earlier) =>
        Combine(failures.ConvertAll(last => last.Status?.StatusCode == StatusCode.DeadlineExceeded
            ? earlier?.Find(before => before.Address == last.Address && before.Failure == CallFailure.NotAccepted) ?? last
            : last));

    /// <summary>Returns the error for a request that no endpoint has accepted.</summary>
    public static CallFailedException Combine(List<CallFailedException> failures) =>
        new(CallFailure.NoQuorum, string.Join("; ", failures.Select(e => $"{e.Address}: {e.Message}")))
        {
            Causes = failures,
            IsUnreachable = failures.TrueForAll(e => e.Failure is CallFailure.NotSent or CallFailure.ResponseLost),
            IsTlsError = failures.Exists(e => e.IsTlsError) && failures.TrueForAll(e => e.Failure == CallFailure.NotSent),

            IsTemporary = failures.Exists(e => e.IsTransient) && !failures.Exists(e => e.IsPermanent),
        };
}
