using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Microsoft.AspNetCore.Http;

namespace ActorQuorum.AspNetCore.Discovery;

/// <summary>Turns the addresses at which a server listens into URLs that other machines can call.</summary>
internal static class OwnAddresses
{
    /// <exception cref="InvalidOperationException">There is no such address.</exception>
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

    private static IPAddress FindOwnAddress() => NetworkInterface.GetAllNetworkInterfaces()
        .Where(card => card.OperationalStatus != OperationalStatus.Down)
        .Select(card => card.GetIPProperties())
        .OrderByDescending(card => card.GatewayAddresses.Count > 0)
        .SelectMany(card => card.UnicastAddresses.Select(own => own.Address)
            .OrderBy(own => own.AddressFamily != AddressFamily.InterNetwork))
        .FirstOrDefault(own => !IPAddress.IsLoopback(own) && !own.IsIPv6LinkLocal) ?? IPAddress.Loopback;
}
