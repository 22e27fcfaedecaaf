using Grpc.Core;

namespace ActorQuorum.Client.Calls;

/// <summary>Why a call failed. This determines whether it can be retried.</summary>
internal enum CallFailure
{
    /// <summary>There was no connection, so the request was never sent.</summary>
    NotSent,

    /// <summary>The server rejected the request because it has no leader or is no longer a member. The request has no effect.</summary>
    NotTaken,

    /// <summary>The server cannot answer now. The request may still take effect.</summary>
    Unavailable,

    /// <summary>The request was sent, but no response arrived.</summary>
    AnswerLost,

    /// <summary>
    /// The server does not accept this request at this address or from this machine. The request had no effect, and another endpoint
    /// may accept it.
    /// </summary>
    WrongEndpoint,

    /// <summary>The server rejected the request. Other nodes would reject it too.</summary>
    Refused,

    /// <summary>No endpoint accepted the request, so it had no effect.</summary>
    NoQuorum,
}

internal sealed class CallFailedException(CallFailure failure, string message, Exception? innerException = null)
    : Exception(message, innerException)
{
    public CallFailure Failure { get; } = failure;

    /// <summary>The address of the endpoint that failed, or null if all endpoints failed.</summary>
    public string? Address { get; init; }

    /// <summary>Whether the TLS settings of client and server probably do not match.</summary>
    public bool IsTlsError { get; init; }

    public Status? Status => (InnerException as RpcException)?.Status;
}
