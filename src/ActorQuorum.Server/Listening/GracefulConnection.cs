using Microsoft.AspNetCore.Connections;

namespace ActorQuorum.Server.Listening;

/// <summary>
/// An HTTP/2 connection that ends with a TCP FIN instead of a reset, as etcd's connections do. Kestrel aborts a connection if the client
/// closes its side while a stream is open, and some clients report the reset as an error.
/// </summary>
/// <remarks>Kestrel's <c>FinOnError</c> switch has the same effect, but it would apply to all servers in the process.</remarks>
internal sealed class GracefulConnection(ConnectionContext inner) : ConnectionWrapper(inner)
{
    // Kestrel's socket transport sends a reset only if the abort has a reason.
    public override void Abort(ConnectionAbortedException abortReason) => base.Abort(null!);
}
