using System.Net;
using System.Net.Sockets;

namespace ActorQuorum.EndToEnd.Tests.Harness;

/// <summary>
/// Finds free loopback ports below the ephemeral range. A port is not reused until the whole range has been handed out.
/// </summary>
internal static class FreePorts
{
    private const int PeerOffset = 4710;
    private const int Nodes = 9;
    private const int First = 10_000;
    private const int Last = 27_000;

    // Above both the ephemeral range and the tests' TCP ports.
    private const int FirstUdp = 61_100;

    private static readonly Lock s_lock = new();
    private static int s_next = First + (Environment.ProcessId * 20 % (Last - First));
    private static int s_nextUdp = FirstUdp + (Environment.ProcessId % 300 * 10);

    public static int BasePort()
    {
        lock (s_lock)
        {
            for (var attempts = 0; attempts < 200; attempts++)
            {
                s_next = s_next + 20 > Last ? First : s_next + 20;
                if (Enumerable.Range(1, Nodes).All(number => IsFree(s_next + number) && IsFree(s_next + PeerOffset + number)))
                    return s_next;
            }
        }

        throw new InvalidOperationException("No free ports on loopback.");
    }

    /// <summary>Returns a free UDP port that no other test uses.</summary>
    public static int Broadcast()
    {
        lock (s_lock)
        {
            while (true)
            {
                s_nextUdp = s_nextUdp == ushort.MaxValue ? FirstUdp : s_nextUdp + 1;
                try
                {
                    using var probe = new UdpClient(new IPEndPoint(IPAddress.Any, s_nextUdp));
                    return s_nextUdp;
                }
                catch (SocketException)
                {
                    // Try the next port.
                }
            }
        }
    }

    public static string Client(int basePort, int number) => $"127.0.0.1:{basePort + number}";

    public static string Peer(int basePort, int number) => $"127.0.0.1:{basePort + PeerOffset + number}";

    private static bool IsFree(int port)
    {
        try
        {
            using var probe = new TcpListener(IPAddress.Loopback, port);
            probe.Start();
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
