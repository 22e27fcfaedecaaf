using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;

namespace ActorQuorum.Server.Http;

/// <summary>
/// Recognizes the exceptions that only mean that the client has disconnected, so that request handlers do not treat them as server errors.
/// </summary>
internal static class ClientDisconnect
{
    /// <summary>Kestrel fails the read of a reset stream before it cancels the request, and has no exception type for that.</summary>
    private const string ResetMessage = "The client reset the request stream.";

    public static bool IsClientDisconnect(this Exception error, HttpContext context) =>
        error is ConnectionResetException or ConnectionAbortedException or IOException { Message: ResetMessage }
            or IOException { InnerException: ConnectionAbortedException }
        || (error is OperationCanceledException or IOException && context.RequestAborted.IsCancellationRequested);
}
