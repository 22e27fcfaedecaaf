using System.Net.Sockets;
using ActorQuorum.Configuration;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Sockets;
using Akka.Configuration;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Hosting;

/// <summary>
/// Resolves the host name on which a node listens for other members. <see cref="NodeSystem"/> does this before it starts Akka, because DNS
/// may take long to know the name, and Akka's startup can neither wait that long nor be cancelled.
/// </summary>
internal static class ListenAddressResolver
{
    private const string Section = "akka.remote.socket";

    /// <summary>Returns the options with the host name to listen on replaced by its IP address.</summary>
    /// <exception cref="IOException">The name did not resolve to an address of this machine in time.</exception>
    public static async Task<NodeSystemOptions> ResolveAsync(NodeSystemOptions options, CancellationToken cancellationToken)
    {
        if (ReadSocketOptions(options) is not { Listen: var listen } socket) return options;
        var logger = options.Loggers.CreateLogger("ActorQuorum.Transport");
        WarnOfUnknownKeys(options.Akka, logger);
        if (listen != options.Address)
            logger.LogInformation("Listening on {Listen} for the other members, which connect to {Advertised}", listen, options.Address);
        if (!listen.HasName) return options;
        try
        {
            var address = await OwnAddress.ResolveAsync(listen.Host, socket.NameTimeout, logger, cancellationToken).ConfigureAwait(false);
            var resolved = ConfigurationFactory.ParseString($"{Section}.listen-hostname = \"{address}\"");
            return options with { Akka = resolved.WithFallback(options.Akka ?? Config.Empty) };
        }
        catch (SocketException cause)
        {
            throw PeerSockets.CannotListen(listen, cause);
        }
    }

    /// <summary>Returns null if the node uses another transport, or if a setting is invalid, which Akka reports later at startup.</summary>
    private static SocketTransportOptions? ReadSocketOptions(NodeSystemOptions options)
    {
        try
        {
            var settings = AkkaSettings.Create(options);
            return settings.GetStringList("akka.remote.enabled-transports", []).Contains(Section) ? new(settings.GetConfig(Section)) : null;
        }
        catch (Exception)
        {
            // Akka's reader throws many types of exceptions.
            return null;
        }
    }

    /// <summary>
    /// Warns about unknown keys, which Akka would ignore silently. Users often copy keys of other transports, such as
    /// <c>public-hostname</c>.
    /// </summary>
    private static void WarnOfUnknownKeys(Config? settings, ILogger logger)
    {
        var known = AkkaDefaults.Settings.GetValue(Section).GetObject().Items;
        foreach (var key in settings?.GetValue(Section)?.GetObject()?.Items.Keys.AsEnumerable() ?? [])
        {
            if (known.ContainsKey(key) || key == "applied-adapters") continue;
            logger.LogWarning(
                "{Section}.{Key} has no effect. A node advertises its peer address in cluster.members, and listens on peers.listen",
                Section, key);
        }
    }
}
