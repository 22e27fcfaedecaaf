using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;

namespace ActorQuorum.Server.Http;

internal static class ClientDisconnect
{
    public static bool IsClientDisconnect(this Exception error, HttpContext context) =>
        error is ConnectionResetException or ConnectionAbortedException
        || (error is OperationCanceledException or IOException && context.RequestAborted.IsCancellationRequested);
}
