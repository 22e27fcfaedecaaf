using System.Net;
using System.Net.Sockets;

namespace ActorQuorum.Tests.Support;

/// <summary>Finds unused ports. They come from <see cref="Loopback"/>, so no port is returned twice.</summary>
internal static class FreePort
{
    public static int Tcp() => IPEndPoint.Parse(Loopback.FreeAddress()).Port;

    public static int[] Tcp(int count) => [.. Enumerable.Range(0, count).Select(_ => Tcp())];

    public static int Udp()
    {
        while (true)
        {
            var port = Tcp();
            try
            {
                using var probe = new UdpClient(new IPEndPoint(IPAddress.Any, port));
                return port;
            }
            catch (SocketException)
            {
                // The port is in use. Try the next port.
            }
        }
    }
}
