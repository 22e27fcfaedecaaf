using System.Diagnostics;
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Platform;

/// <summary>
/// Finds this machine's IP addresses: the one to listen on for a configured host name, and one to advertise in place of a wildcard.
/// </summary>
internal static class OwnAddress
{
    /// <summary>Twice the time for which Kubernetes DNS caches that a name does not exist.</summary>
    public static readonly TimeSpan DefaultWait = TimeSpan.FromSeconds(60);

    private static readonly TimeSpan s_retryPause = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// Returns the address to listen on for a host. Waits while a name is unknown or belongs to another machine, because Kubernetes
    /// publishes a pod's name after the pod has started. An IP address is returned as it is.
    /// </summary>
    /// <exception cref="SocketException">The name has no address of this machine after the limit. The message says why.</exception>
    public static async Task<IPAddress> ResolveAsync(string host, TimeSpan limit, ILogger logger, CancellationToken cancellationToken)
    {
        var start = Stopwatch.GetTimestamp();
        SocketError? logged = null;
        while (true)
        {
            try
            {
                return await ResolveAsync(host, cancellationToken).ConfigureAwait(false);
            }
            catch (SocketException cause) when (limit - Stopwatch.GetElapsedTime(start) is { Ticks: > 0 } left)
            {
                if (cause.SocketErrorCode != logged)
                    logger.LogWarning(
                        "Cannot listen on {Host} yet: {Reason}. Retrying for {Seconds:0} s", host, cause.Message, left.TotalSeconds);
                logged = cause.SocketErrorCode;
            }

            await Task.Delay(s_retryPause, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Resolves a host once, preferring IPv4. Listening on one of a name's addresses is enough, because peers try them all.
    /// </summary>
    /// <exception cref="SocketException">The name has no address of this machine.</exception>
    public static async Task<IPAddress> ResolveAsync(string host, CancellationToken cancellationToken)
    {
        if (IPAddress.TryParse(host, out var literal)) return literal;
        var addresses = await new HostAndPort(host, 0).ResolveAsync(cancellationToken).ConfigureAwait(false);
        return addresses.OrderBy(address => address.AddressFamily != AddressFamily.InterNetwork).FirstOrDefault(CanBind)
            ?? throw new SocketException(
                (int)SocketError.AddressNotAvailable,
                $"the name resolves to {string.Join(", ", addresses.AsEnumerable())}, which this machine does not have");
    }

    /// <summary>Returns the address of a network interface, preferably one with a gateway. Null if there is only loopback.</summary>
    public static IPAddress? FindExternal(bool allowsIPv6)
    {
        try
        {
            return NetworkInterface.GetAllNetworkInterfaces()
                .Where(nic => nic.OperationalStatus != OperationalStatus.Down)
                .Where(nic => nic.NetworkInterfaceType != NetworkInterfaceType.Loopback)
                .Select(nic => nic.GetIPProperties())
                .OrderBy(nic => nic.GatewayAddresses.Count == 0)
                .SelectMany(nic => nic.UnicastAddresses.Select(unicast => unicast.Address))
                .Where(address => address.AddressFamily == AddressFamily.InterNetwork || (allowsIPv6 && !address.IsIPv6LinkLocal))
                .OrderBy(address => address.AddressFamily != AddressFamily.InterNetwork)
                .FirstOrDefault();
        }
        catch (NetworkInformationException)
        {
            // A sandbox can forbid listing the interfaces.
            return null;
        }
    }

    private static bool CanBind(IPAddress address)
    {
        try
        {
            using var probe = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            probe.Bind(new IPEndPoint(address, 0));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
