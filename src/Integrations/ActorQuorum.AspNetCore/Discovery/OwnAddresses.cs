using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Microsoft.AspNetCore.Http;

namespace ActorQuorum.AspNetCore.Discovery;

/// <summary>
/// Determines the URLs that <see cref="ReplicaRegistration"/> publishes for this replica. Unless they are configured, it takes the server's
/// listening addresses, and replaces a wildcard host with an IP address that other machines can reach.
/// </summary>
internal static class OwnAddresses
{
    /// <exception cref="InvalidOperationException">No address was found, or an address is not an absolute URL.</exception>
    public static List<Uri> Select(QuorumRegistrationOptions options, IEnumerable<string> listening)
    {
        List<Uri> addresses = [.. options.Addresses ?? listening.Select(BindingAddress.Parse)
            .Where(address => address is { IsUnixPipe: false, IsNamedPipe: false } && (options.Port ?? address.Port) == address.Port)
            .Select(address => new UriBuilder(address.Scheme, options.Host ?? GetHost(address.Host), address.Port).Uri)];
        return addresses.Count > 0 && addresses.TrueForAll(address => address.IsAbsoluteUri)
            ? addresses
            : throw new InvalidOperationException(
                $"AddQuorumRegistration found no address{(options.Port is { } port ? $" with the port {port}" : "")} for this replica. "
                + "Set QuorumRegistrationOptions.Addresses to absolute URLs.");
    }

    private static string GetHost(string host) => host is "*" or "+" or "0.0.0.0" or "[::]" ? FindOwnAddress().ToString() : host;

    /// <summary>Prefers an interface with a gateway, and on each interface an IPv4 address.</summary>
    private static IPAddress FindOwnAddress() => NetworkInterface.GetAllNetworkInterfaces()
        .Where(nic => nic.OperationalStatus != OperationalStatus.Down)
        .Select(nic => nic.GetIPProperties())
        .OrderByDescending(nic => nic.GatewayAddresses.Count > 0)
        .SelectMany(nic => nic.UnicastAddresses.Select(own => own.Address)
            .OrderBy(own => own.AddressFamily != AddressFamily.InterNetwork))
        .FirstOrDefault(own => !IPAddress.IsLoopback(own) && !own.IsIPv6LinkLocal) ?? IPAddress.Loopback;
}
