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

    private bool IsClosing => isDraining() || _close.WasMade;

    public override void Abort(ConnectionAbortedException abortReason)
    {
        // Kestrel aborts without a reason when an idle connection's input ends. Ignore that while closing, because Kestrel may have ended
        // the input itself.
        if (abortReason is null && IsClosing) return;

        // Kestrel's socket transport sends a reset only if the abort has a reason.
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
        // Complete the raw input, so that the transport stops reading when the client next sends. With TLS, Kestrel has completed only the
        // decrypted input.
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
