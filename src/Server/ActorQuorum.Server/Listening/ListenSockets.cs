using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using ActorQuorum.Platform;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace ActorQuorum.Server.Listening;

/// <summary>
/// Creates and tunes the listening sockets of a <see cref="PortListener"/>, and lets a graceful shutdown empty their accept backlog, so
/// that closing them resets no client connection.
/// </summary>
internal sealed class ListenSockets
{
    // Linux's SOL_SOCKET and SO_ATTACH_FILTER.
    private const int SocketLevel = 1;
    private const int AttachFilter = 26;

    // Linux's IPPROTO_TCP and TCP_NOTSENT_LOWAT.
    private const int TcpLevel = 6;
    private const int UnsentLimit = 25;
    private const int MaxUnsentBytes = 128 << 10;

    private readonly List<Socket> _sockets = [];

    /// <summary>
    /// Whether connections are waiting to be accepted. Closing the socket would reset them, although their clients may already have sent a
    /// request.
    /// </summary>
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

    /// <summary>
    /// Drops incoming SYN packets, so that the backlog can be emptied before the sockets close. An affected client retransmits its SYN, and
    /// then gets "connection refused" before it has sent a request. Only Linux supports this.
    /// </summary>
    public void IgnoreNewConnections()
    {
        if (!OperatingSystem.IsLinux()) return;

        // A classic BPF program: load the TCP flags, and keep zero bytes of the packet if SYN is set.
        FilterStep[] steps = [new(0x30, 0, 0, 13), new(0x45, 0, 1, 0x02), new(0x06, 0, 0, 0), new(0x06, 0, 0, uint.MaxValue)];
        var pinned = GCHandle.Alloc(steps, GCHandleType.Pinned);
        try
        {
            var program = new FilterProgram((ushort)steps.Length, pinned.AddrOfPinnedObject());
            foreach (var socket in _sockets)
                socket.SetRawSocketOption(SocketLevel, AttachFilter, MemoryMarshal.AsBytes(new ReadOnlySpan<FilterProgram>(in program)));
        }
        catch (Exception error) when (error is ObjectDisposedException or SocketException)
        {
            // A sandbox can forbid filters. A connection that arrives just as the socket closes is then reset.
        }
        finally
        {
            pinned.Free();
        }
    }

    public SocketTransportOptions CreateOptions() => new()
    {
        CreateBoundListenSocket = Create,

        // Kestrel's defaults are too much for thousands of connections.
        MaxReadBufferSize = HeapBudget.Process.SocketBufferBytes,
        MaxWriteBufferSize = HeapBudget.Process.SocketBufferBytes,

        // Saves one system call per read, at the cost of a 4 KiB buffer for each idle connection.
        WaitForDataBeforeAllocatingBuffer = false,

        // Fewer queues wake fewer threads, which leaves processor time for the actors.
        IOQueueCount = Math.Clamp(Environment.ProcessorCount / 2, 1, 16),
    };

    private Socket Create(EndPoint endPoint)
    {
        var socket = SocketTransportOptions.CreateDefaultBoundListenSocket(endPoint);
        _sockets.Add(socket);
        if (OperatingSystem.IsLinux()) LimitUnsentBytes(socket);
        return socket;
    }

    /// <summary>
    /// Sets TCP_NOTSENT_LOWAT, which accepted connections inherit, because the kernel would otherwise buffer megabytes for each client that
    /// does not read.
    /// </summary>
    private static void LimitUnsentBytes(Socket socket)
    {
        try
        {
            socket.SetRawSocketOption(TcpLevel, UnsentLimit, BitConverter.GetBytes(MaxUnsentBytes));
        }
        catch (SocketException)
        {
            // A sandbox may lack the option. Stalled clients are then noticed later.
        }
    }

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct FilterStep(ushort Code, byte JumpIfTrue, byte JumpIfFalse, uint Operand);

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct FilterProgram(ushort Length, nint Steps);
}
