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

    public ErrorCode Code => EtcdErrors.Read(Status?.Detail ?? Message);

    /// <summary>
    /// Whether the state machine itself rejected a write. That result is final, because the state machine first checks that no earlier
    /// attempt has succeeded.
    /// </summary>
    public bool IsFromStateMachine => Failure == CallFailure.Rejected && Status?.StatusCode switch
    {
        StatusCode.NotFound or StatusCode.OutOfRange or StatusCode.Aborted => true,
        StatusCode.FailedPrecondition => Code != ErrorCode.NeedsUpgrade,

        // A node of version 0.9 rejects every attempt of a newer kind of journal append (a strict append) as malformed, so that result is
        // final too.
        _ => Code is ErrorCode.NoSuchKey or ErrorCode.Malformed,
    };

    /// <summary>
    /// Whether the server lacks the method or the required feature level. An application that embeds an older release passes the unknown
    /// path to its own HTTP routes, so most HTTP statuses count too.
    /// </summary>
    public bool LacksMethod => Status?.StatusCode == StatusCode.Unimplemented || Code == ErrorCode.NeedsUpgrade
        // A timeout (408), an oversized request (413) and throttling (429) say nothing about the method.
        || NonGrpcResponse.GetHttpStatus(InnerException as RpcException) is < 500 and not (408 or 413 or 429)
        || Causes.Exists(cause => cause.LacksMethod);

    /// <summary>The failures of the individual endpoints, if all have failed.</summary>
    private List<CallFailedException> Causes { get; init; } = [];

    /// <summary>
    /// Whether the failure is probably transient. A stopping node and a proxy without a node return the status Unavailable, whereas an
    /// internal error does not.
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
