using System.Net;
using System.Net.Sockets;
using ActorQuorum.Cli.Invocation;

namespace ActorQuorum.Cli.Clusters;

/// <summary>The ports of a local cluster. Node i uses base + i for clients, and base + 4710 + i for other members.</summary>
internal static class PortPlan
{
    public const int DefaultBasePort = 2390;
    public const int MaxNodes = 9;
    public const int MaxBasePort = IPEndPoint.MaxPort - PeerOffset - MaxNodes;

    // With the default base port, the peer ports of n1 to n3 are 7101 to 7103, as in the files in config/.
    private const int PeerOffset = 4710;

    public static List<MemberContact> GetMembers(int nodes, int basePort) =>
    [
        .. Enumerable.Range(1, nodes).Select(number => new MemberContact(
            $"n{number}", $"127.0.0.1:{basePort + PeerOffset + number}", $"127.0.0.1:{basePort + number}")),
    ];

    /// <exception cref="CommandFailedException">A port is in use. The message says which one, and what to do.</exception>
    public static void CheckFree(string address, string purpose)
    {
        var endpoint = IPEndPoint.Parse(address);
        try
        {
            using var probe = new TcpListener(endpoint);
            probe.Start();
        }
        catch (SocketException e) when (e.SocketErrorCode is SocketError.AddressAlreadyInUse or SocketError.AccessDenied)
        {
            throw new CommandFailedException(
                $"port {endpoint.Port} ({purpose}) is in use: stop the program that is using it, "
                + "or choose other ports with --base-port and another --data-dir. Nothing was started.",
                e);
        }
    }
}
