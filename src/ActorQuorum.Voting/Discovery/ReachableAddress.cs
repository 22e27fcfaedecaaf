using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;

namespace ActorQuorum.Voting.Discovery;

/// <summary>
/// Address helpers for peer discovery: finds the local address that this node should advertise, and checks whether another node's
/// advertised address is usable.
/// </summary>
internal static class ReachableAddress
{
    /// <summary>
    /// Returns this machine's address on the network of <paramref name="target"/>. If there is no route to it, returns the first address of
    /// an active interface.
    /// </summary>
    public static IPAddress FindLocalAddress(IPAddress target)
    {
        try
        {
            using var probe = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp) { EnableBroadcast = true };

            // Connecting a datagram socket sends nothing. It only makes the kernel choose a route and a local address.
            probe.Connect(target, 1);
            return probe.LocalEndPoint is IPEndPoint { Address: var local } && !IsUnspecified(local) ? local : FindFirstActiveAddress();
        }
        catch (SocketException)
        {
            return FindFirstActiveAddress();
        }
    }

    /// <summary>
    /// Whether the sender of a datagram can be reached at its advertised host. Falling back to the datagram's source address would not
    /// work, because Akka drops messages that are not addressed to the advertised host.
    /// </summary>
    public static bool CanReach(string host, IPAddress source)
    {
        if (!IPAddress.TryParse(host, out var address)) return host.Length > 0;
        return !IsUnspecified(address) && (!IPAddress.IsLoopback(address) || IPAddress.IsLoopback(Normalize(source)));
    }

    /// <summary>Whether this is a wildcard address, which other nodes cannot connect to.</summary>
    public static bool IsUnspecified(IPAddress address) =>
        Normalize(address).Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any);

    private static IPAddress Normalize(IPAddress address) => address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;

    private static IPAddress FindFirstActiveAddress()
    {
        try
        {
            return NetworkInterface.GetAllNetworkInterfaces()
                .Where(nic => nic.OperationalStatus == OperationalStatus.Up && nic.NetworkInterfaceType != NetworkInterfaceType.Loopback)
                .SelectMany(nic => nic.GetIPProperties().UnicastAddresses)
                .Select(unicast => unicast.Address)
                .FirstOrDefault(address => address.AddressFamily == AddressFamily.InterNetwork, IPAddress.Loopback);
        }
        catch (NetworkInformationException)
        {
            return IPAddress.Loopback;
        }
    }
}
