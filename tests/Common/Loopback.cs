using System.Net;
using System.Net.Sockets;

namespace ActorQuorum.Tests.Common;

internal static class Loopback
{
    // Stay below the ephemeral port range. Otherwise an outgoing connection could take the port before the node binds to it.
    private const int First = 10_000;
    private const int Count = 22_000;

    // Several test projects run at the same time, so each process starts at a different port.
    private static int s_last = Environment.ProcessId * 401;

    /// <summary>Returns an unused loopback address as host:port. No other caller in this process gets the same port.</summary>
    public static string FreeAddress()
    {
        while (true)
        {
            var port = First + (int)((uint)Interlocked.Increment(ref s_last) % Count);
            try
            {
                using var probe = new TcpListener(IPAddress.Loopback, port);
                probe.Start();
                return probe.LocalEndpoint.ToString()!;
            }
            catch (SocketException)
            {
                // The port is in use. Try the next port.
            }
        }
    }
}
