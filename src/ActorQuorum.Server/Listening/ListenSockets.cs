using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace ActorQuorum.Server.Listening;

/// <summary>Creates the listening sockets, and keeps them to see whether connections are waiting to be accepted.</summary>
internal sealed class ListenSockets
{
    // How much unread data is buffered per socket. Kestrel's default is too much for thousands of connections.
    private const int ReadBufferBytes = 64 << 10;

    private readonly List<Socket> _sockets = [];

    /// <summary>Closing a socket resets the connections in its backlog, whose clients may have sent a request already.</summary>
    public bool HasBacklog
    {
        get
        {
            try
            {
                return _sockets.Exists(socket => socket.Poll(0, SelectMode.SelectRead));
            }
            catch (Exception error) when (error is ObjectDisposedException or SocketException)
            {
                return false;
            }
        }
    }

    public SocketTransportOptions CreateOptions() => new()
    {
        CreateBoundListenSocket = Create,
        MaxReadBufferSize = ReadBufferBytes,

        // Saves one system call per read, at the cost of a 4 KiB buffer for each idle connection.
        WaitForDataBeforeAllocatingBuffer = false,

        // Fewer queues wake fewer threads, which leaves processor time for the actors.
        IOQueueCount = Math.Clamp(Environment.ProcessorCount / 2, 1, 16),
    };

    private Socket Create(EndPoint endPoint)
    {
        var socket = SocketTransportOptions.CreateDefaultBoundListenSocket(endPoint);
        _sockets.Add(socket);
        return socket;
    }
}
