using Microsoft.AspNetCore.Connections;

namespace ActorQuorum.Server.Listening;

/// <summary>
/// An HTTP/2 connection that ends with a TCP FIN instead of a reset, as etcd's connections do. Kestrel aborts a connection if the client
/// closes its side while a stream is open, and some clients report the reset as an error.
/// </summary>
/// <remarks>Kestrel's <c>FinOnError</c> switch has the same effect, but it would apply to all servers in the process.</remarks>
internal sealed class GracefulConnection(ConnectionContext inner, Func<bool> isDraining) : ConnectionWrapper(inner)
{
    // The time for a client to read the last GOAWAY frame, which tells it which calls to repeat elsewhere. If the socket were closed
    // already, the client's next write would fail all these calls.
    private static readonly TimeSpan s_lingerTime = TimeSpan.FromMilliseconds(100);

    // Kestrel's socket transport sends a reset only if the abort has a reason.
    public override void Abort(ConnectionAbortedException abortReason) => base.Abort(null!);

    public override async ValueTask DisposeAsync()
    {
        if (isDraining()) await Task.Delay(s_lingerTime);
        await base.DisposeAsync();
    }
}
