using System.Text;
using ActorQuorum.Etcd;
using Grpc.Core;

namespace ActorQuorum.Server.Errors;

/// <summary>
/// Attaches the node's detailed error message to a gRPC error as a trailer. The status text must stay one of etcd's fixed messages, which
/// clients match on, and these can stand for several causes.
/// </summary>
internal static class ErrorReason
{
    /// <summary>Clients limit the size of trailers, typically to 8 KiB.</summary>
    private const int MaxLength = 1000;

    public static RpcException ToException(this Status status, Exception cause)
    {
        if (cause is not QuorumException { Error: var error }) return status.ToException();
        var isStarting = EtcdErrors.IsStarting(cause.Message) && status.StatusCode == StatusCode.Unavailable;

        // The "starting" error promises that the call had no effect, so it cannot replace an unknown outcome.
        if (isStarting && error != QuorumError.OutcomeUnknown) return ErrorTable.TryAgain(cause.Message).ToException();

        // Only three errors get the trailer: a starting node, no space and a timeout.
        return isStarting || error is QuorumError.NoSpace or QuorumError.TimedOut ? status.WithReason(cause.Message) : status.ToException();
    }

    public static RpcException WithReason(this Status status, string reason)
    {
        var bytes = Encoding.UTF8.GetBytes(reason, 0, Math.Min(reason.Length, MaxLength));
        return new(status, new Metadata { { EtcdErrors.ReasonTrailer, bytes } }, status.Detail);
    }

    public static string? GetReason(this RpcException error) =>
        error.Trailers.GetValueBytes(EtcdErrors.ReasonTrailer) is { } reason ? Encoding.UTF8.GetString(reason) : null;
}
