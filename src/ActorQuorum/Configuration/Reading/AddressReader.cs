using System.Collections.ObjectModel;
using ActorQuorum.Platform;

namespace ActorQuorum.Configuration.Reading;

/// <summary>
/// Reads and validates the network addresses in a node's configuration. It accepts <c>host:port</c>, or a URL in the style of etcd and
/// ASP.NET Core, and normalizes both to <c>host:port</c>.
/// </summary>
/// <param name="IsTls">Whether these addresses use TLS.</param>
/// <param name="TlsKey">The key that turns TLS on for them, or null if they never use it.</param>
internal sealed record AddressReader(bool IsTls, string? TlsKey)
{
    public const int MaxCount = 16;

    private const int MaxNamedCount = 64;
    private const string Http = "http://";
    private const string Https = "https://";

    public static AddressReader Plain { get; } = new(false, null);

    /// <summary>Returns host:port.</summary>
    /// <param name="text">The address.</param>
    /// <param name="fail">Creates the error from the rest of a message that starts with the key.</param>
    /// <param name="isListen">Whether the host can be omitted or *, for all addresses of the machine.</param>
    public string Read(string text, Func<string, ConfigurationException> fail, bool isListen = false)
    {
        var address = text.Trim();
        var isHttps = address.StartsWith(Https, StringComparison.OrdinalIgnoreCase);
        if (isHttps || address.StartsWith(Http, StringComparison.OrdinalIgnoreCase))
            address = address[(isHttps ? Https : Http).Length..].TrimEnd('/');
        if (isListen && address is [':', ..] or ['*' or '+', ':', ..]) address = "0.0.0.0" + address.TrimStart('*', '+');
        if (!MembersReader.IsHostAndPort(address))
            throw fail($"must be \"host:port\" with a port from 1 to 65535, such as \"127.0.0.1:7101\", but is \"{text}\".");
        return !isHttps || IsTls
            ? address
            : throw fail($"is \"{text}\", but TLS is off for it: {(TlsKey is null ? "" : $"set {TlsKey}, or ")}write \"{address}\".");
    }

    public string? ReadListen(SettingsSection section, string key) =>
        section.OptionalText(key) is { } text ? Read(text, problem => section.Error(key, problem), isListen: true) : null;

    public string[] ReadListenList(SettingsSection section, string key) =>
        ReadList(section, key, text => Read(text, problem => section.Error(key, problem), isListen: true));

    /// <summary>Reads a list of NAME=HOST:PORT.</summary>
    public IReadOnlyDictionary<string, string> ReadByName(SettingsSection section, string key)
    {
        Dictionary<string, string> addresses = [];
        foreach (var item in section.Texts(key))
        {
            if (item.Split('=', 2, StringSplitOptions.TrimEntries) is not [var name, var text]
                || MembersReader.ValidateName(name) is not null)
                throw section.Error(key, $"has \"{item}\", which is not NAME=HOST:PORT, such as \"n2=10.1.0.2:7101\".");
            var address = Read(text, problem => section.Error(key, $"for {name} {problem}"));
            if (HostAndPort.IsWildcard(address)) throw section.Error(key, $"has the wildcard {address}: write the address of {name}.");
            if (!addresses.TryAdd(name, address)) throw section.Error(key, $"has two addresses for {name}: remove one.");
            if (addresses.Count > MaxNamedCount) throw section.Error(key, $"has more than {MaxNamedCount} addresses.");
        }

        return addresses.Count > 0 ? addresses : ReadOnlyDictionary<string, string>.Empty;
    }

    /// <summary>
    /// Reads the client addresses of other nodes. They keep their https:// prefix, because whether they use TLS does not depend on this
    /// node.
    /// </summary>
    public static string[] ReadEndpoints(SettingsSection section, string key) => ReadList(section, key, text =>
        (text.StartsWith(Https, StringComparison.OrdinalIgnoreCase) ? Https : "")
        + new AddressReader(true, null).Read(text, problem => section.Error(key, problem)));

    private static string[] ReadList(SettingsSection section, string key, Func<string, string> read) => section.Texts(key) switch
    {
        [] => [],
        { Count: > MaxCount } => throw section.Error(key, $"has more than {MaxCount} addresses."),
        var texts => [.. texts.Select(read).Distinct()],
    };
}
