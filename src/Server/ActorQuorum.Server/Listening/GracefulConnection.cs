using System.IO.Pipelines;
using System.Net.Sockets;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Server.Http;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace ActorQuorum.Server.Listening;

/// <summary>
/// An HTTP/2 connection that ends with a TCP FIN instead of a reset, as etcd's connections do. Kestrel aborts a connection if the client
/// closes its side while a stream is open, and some clients report the reset as an error.
/// </summary>
/// <remarks>Kestrel's <c>FinOnError</c> switch has the same effect, but it would apply to all servers in the process.</remarks>
internal sealed class GracefulConnection(ConnectionContext inner, PipeReader socketInput, Func<bool> isDraining) : ConnectionWrapper(inner)
{
    private static readonly TimeSpan s_maxWait = TimeSpan.FromSeconds(5);

    private readonly CloseRequest _close = (CloseRequest)(inner.Features[typeof(CloseRequest)] = new CloseRequest());

    /// <summary>
    /// Whether the server wants this connection closed, because it is shutting down or is sending the client to another member.
    /// </summary>
    private bool IsClosing => isDraining() || _close.WasMade;

    public override void Abort(ConnectionAbortedException abortReason)
    {
        // A null reason means that the input of an idle connection has ended. While the server is closing the connection, Kestrel itself
        // may have ended the input, so keep the socket open and let DisposeAsync wait for the client.
        if (abortReason is null && IsClosing) return;

        // Drop the reason, because Kestrel's socket transport sends a reset for an abort with a reason, and a FIN otherwise.
        base.Abort(null!);
    }

    public override async ValueTask DisposeAsync()
    {
        if (IsClosing && Features.Get<IConnectionSocketFeature>() is { } feature)
            await WaitForClientAsync(feature.Socket).WaitAsync(s_maxWait).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await base.DisposeAsync();
    }

    /// <summary>
    /// Waits until the client closes the connection or the server aborts it, so that the client can read the last GOAWAY frame, which tells
    /// it which calls to retry elsewhere. If the socket were already closed, the client's next write would fail all those calls.
    /// </summary>
    private async Task WaitForClientAsync(Socket socket)
    {
        // Complete the socket's own input pipe, so that Kestrel's transport stops reading after the client's next packet and signals
        // ConnectionClosed. (With TLS, Kestrel has completed only the decrypted pipe.) Then discard whatever arrives until the client
        // closes.
        await socketInput.CompleteAsync();
        await Task.Delay(Timeout.Infinite, ConnectionClosed).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        try
        {
            var discarded = new byte[1024];
            while (await socket.ReceiveAsync(discarded.AsMemory()) > 0) await PollingThread.LeaveAsync();
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The connection was reset or aborted.
        }
    }
}
