using System.Globalization;
using System.Text.Json;
using ActorQuorum.Stores;
using Akka.Actor;
using Akka.Configuration;

namespace ActorQuorum.AkkaHosting.Discovery;

/// <summary>
/// One registered endpoint of a service in <see cref="QuorumServiceDiscovery"/>. It is stored as JSON, so that applications in other
/// languages can register endpoints too.
/// </summary>
internal sealed record ServiceEndpoint(string Host, int? Port, string? PortName)
{
    /// <summary>Escapes the name, so that the entries of the service "a/b" do not belong to the service "a".</summary>
    public static string GetPrefix(string service) => $"akka-discovery/{Uri.EscapeDataString(service)}/";

    /// <exception cref="ConfigurationException">The host or the port is missing or invalid.</exception>
    public static ServiceEndpoint FromSettings(Config section, Address remote, string sectionDescription)
    {
        var host = section.GetString("public-hostname") is { Length: > 0 } name ? name : remote.Host;
        var portText = section.GetString("public-port") ?? remote.Port?.ToString(CultureInfo.InvariantCulture);
        if (host is null || portText is null)
        {
            throw new ConfigurationException(
                $"There is no address to register in {sectionDescription}: set public-hostname and public-port, enable "
                + "Akka.Remote, or set read-only.");
        }

        return ushort.TryParse(portText, NumberStyles.None, CultureInfo.InvariantCulture, out var port) && port > 0
            ? new(host, port, section.GetString("port-name") is { Length: > 0 } portName ? portName : null)
            : throw new ConfigurationException(
                $"public-port in {sectionDescription} is '{portText}': set it to a number between 1 and 65535.");
    }

    /// <summary>Returns null if the value is not an endpoint.</summary>
    public static ServiceEndpoint? TryParse(StoreEntry entry)
    {
        try
        {
            var endpoint = JsonSerializer.Deserialize<ServiceEndpoint>(entry.Value.Span, JsonSerializerOptions.Web);
            return endpoint is { Host.Length: > 0, Port: null or (> 0 and <= ushort.MaxValue) } ? endpoint : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    public Bytes ToBytes() => JsonSerializer.SerializeToUtf8Bytes(this, JsonSerializerOptions.Web);
}
