using System.Net;
using System.Net.Sockets;

namespace ActorQuorum.Tests.Support;

internal static class Loopback
{
    // Stay below the ephemeral port range. Otherwise an outgoing connection could take the port before the node binds to it.
    private const int First = 10_000;
    private const int Count = 22_000;

    private const int BlockLength = 50;

    /// <summary>
    /// Several test projects run at once. A process owns a block of ports while it listens on the first, so that no other caller takes
    /// the port of a node that has not started yet, or that restarts.
    /// </summary>
    private static readonly List<TcpListener> s_blocks = [];

    private static int s_next = Environment.ProcessId * BlockLength % Count;

    /// <summary>Returns an unused loopback address as host:port. No other caller gets the same port.</summary>
    public static string FreeAddress()
    {
        lock (s_blocks)
        {
            for (var attempts = 0; attempts < Count; attempts++)
            {
                var offset = s_next++ % Count;
                var (listener, beginsBlock) = (TryListen(First + offset), offset % BlockLength == 0);
                if (listener is null) s_next += beginsBlock ? BlockLength - 1 : 0;
                else if (beginsBlock) s_blocks.Add(listener);
                else using (listener) return listener.LocalEndpoint.ToString()!;
            }
        }

        throw new InvalidOperationException("There is no free port on loopback.");
    }

    /// <summary>Returns the members n1, n2 and so on, with unused addresses.</summary>
    public static MemberContact[] CreateMembers(int count) =>
        [.. Enumerable.Range(1, count).Select(i => new MemberContact($"n{i}", FreeAddress(), FreeAddress()))];

    public static bool IsFree(int port)
    {
        using var listener = TryListen(port);
        return listener is not null;
    }

    private static TcpListener? TryListen(int port)
    {
        var listener = new TcpListener(IPAddress.Loopback, port);
        try
        {
            listener.Start();
            return listener;
        }
        catch (SocketException)
        {
            listener.Dispose();
            return null;
        }
    }
}
