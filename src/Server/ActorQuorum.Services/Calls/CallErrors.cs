using ActorQuorum.Server.Errors;
using Grpc.Core;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Server.Calls;

/// <summary>Why a call was cancelled.</summary>
internal enum Interruption
{
    None,
    ByClient,
    ByDeadline,
    ByLostLeader,
}

/// <summary>
/// Maps the exception of a failed call to the gRPC status that etcd would return, and logs unexpected exceptions. All gRPC paths and the
/// JSON gateway use it, so that they report the same errors.
/// </summary>
internal sealed class CallErrors(SlowClientGuard clients, ILogger log)
{
    /// <summary>Returns the error to send for a failed call. If the client has stopped reading, it is also disconnected.</summary>
    public RpcException ToRpcException(Exception error, ClientCall call)
    {
        if (error is StalledClientException stalled)
        {
            clients.Disconnect(call, stalled);
            return ErrorTable.Cancelled.ToException();
        }

        if (call.IsCanceledByDrain) return ErrorTable.ToStatus(QuorumError.Stopped).ToException();
        var interruption = call.HasLostLeader ? Interruption.ByLostLeader
            : call.Aborted.IsCancellationRequested ? Interruption.ByClient
            : call.CancellationToken.IsCancellationRequested ? Interruption.ByDeadline
            : Interruption.None;
        return ToRpcException(error, call.Method, interruption, call.IsJson);
    }

    public RpcException ToRpcException(Exception error, string method, Interruption interruption, bool isJson = false) =>
        error as RpcException ?? ToStatus(error, method, interruption, isJson).ToException(error);

    private Status ToStatus(Exception error, string method, Interruption interruption, bool isJson)
    {
        if (error is QuorumException rejection)
        {
            // Refused means that the store has rejected the request. As in etcd, the Lock and Election services, whose paths begin with
            // /v3, pass on the store's message with the code Unknown.
            return rejection.Error == QuorumError.Refused && method.StartsWith("/v3", StringComparison.Ordinal)
                ? new(StatusCode.Unknown, rejection.Message)
                : ErrorTable.ToStatus(rejection.Error);
        }

        // A cancelled call can throw any exception, for example when it writes to a closed connection.
        switch (interruption)
        {
            case Interruption.ByLostLeader:
                return ErrorTable.NoLeader;
            case Interruption.ByClient:
                return ErrorTable.Cancelled;
            case Interruption.ByDeadline:
                return isJson ? ErrorTable.JsonDeadlineExceeded : ErrorTable.DeadlineExceeded;
            default:
                log.LogError(error, "{Method} failed with an internal error", method);
                return ErrorTable.InternalError;
        }
    }
}
