using System.Net.Sockets;
using ActorQuorum.Platform.Threads;

namespace ActorQuorum.Remoting.Sockets;

/// <summary>
/// A network stream whose reads continue on the thread pool until the connection is established. The TLS handshake signs data and checks
/// certificates, which is too slow for the thread that polls all sockets (see <see cref="PollingThread"/>).
/// </summary>
internal sealed class HandshakeStream(Socket socket) : NetworkStream(socket, ownsSocket: true)
{
    public bool IsEstablished { get; set; }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        IsEstablished ? base.ReadAsync(buffer, cancellationToken) : ReadAndLeaveAsync(buffer, cancellationToken);

    private async ValueTask<int> ReadAndLeaveAsync(Memory<byte> buffer, CancellationToken cancellationToken)
    {
        var count = await base.ReadAsync(buffer, cancellationToken).ConfigureAwait(false);
        await PollingThread.LeaveAsync();
        return count;
    }
}
