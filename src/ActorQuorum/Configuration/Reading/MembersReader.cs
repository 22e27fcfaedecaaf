using System.Net;
using System.Net.Sockets;
using ActorQuorum.Configuration.Hocon;
using ActorQuorum.Platform;

namespace ActorQuorum.Configuration.Reading;

/// <summary>
/// Reads and validates <c>cluster.members</c>, the names and addresses of a cluster's initial members. Other code also uses its checks of
/// names and addresses.
/// </summary>
internal static class MembersReader
{
    public const int MaxMembers = 15;
    public const int MaxNameLength = 64;

    private const int MaxHostLength = 253;

    public static bool HasMembers(SettingsSection cluster) => cluster.Field("members").Value is not HoconObject { Fields.Count: 0 };

    /// <param name="cluster">The section <c>cluster</c>.</param>
    /// <param name="peers">Reads the peer addresses.</param>
    /// <param name="clients">Reads the client addresses.</param>
    public static IReadOnlyList<MemberContact> Read(SettingsSection cluster, AddressReader peers, AddressReader clients)
    {
        if (cluster.Field("members").Value is not HoconObject members)
            throw cluster.Error("members", "must be an object, members { n1 { … } }, with the name of each member as its key.");
        if (members.Fields.Count == 0)
            throw cluster.Error(
                "members", "is empty: add at least one member, for example n1 { peer = \"host:port\", client = \"host:port\" }.");
        if (members.Fields.Count > MaxMembers)
        {
            throw cluster.Error(
                "members",
                $"has {members.Fields.Count} members, but at most {MaxMembers} are allowed, because each write waits for a majority.");
        }

        var usedAddresses = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        var contacts = members.Fields.Select(m => Read(m.Key, m.Value, peers, clients, usedAddresses)).ToArray();
        return contacts.CountBy(m => m.Name).FirstOrDefault(count => count.Value > 1).Key is { } repeated
            ? throw cluster.Error("members", $"has two members named \"{repeated}\": give each its own name.")
            : [.. contacts.OrderBy(m => m.Name, StringComparer.Ordinal)];
    }

    /// <summary>Returns an error message, or null if the name is valid. Names must be safe to use in paths and addresses.</summary>
    public static string? ValidateName(string text) =>
        text.Length is >= 1 and <= MaxNameLength
        && text is not ("." or "..")
        && text.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-')
            ? null
            : $"must have 1 to {MaxNameLength} letters (a-z, A-Z), digits, '.', '_' and '-', but is \"{text}\".";

    private static MemberContact Read(
        string label, HoconField member, AddressReader peers, AddressReader clients, Dictionary<string, string> usedAddresses)
    {
        // Environment variables and JSON arrays cannot express every name as a key, so a member can also have a "name" field.
        var nameField = (member.Value as HoconObject)?.Fields.GetValueOrDefault("name");
        var name = nameField?.Value switch
        {
            null => label,
            HoconScalar { Kind: not ScalarKind.Null } scalar => scalar.Text,
            var other => throw member.KeyOrigin.Error($"the name of a member must be a string, but is {other.Describe()}."),
        };
        var nameOrigin = (nameField ?? member).KeyOrigin;
        if (ValidateName(name) is { } reason) throw nameOrigin.Error($"the name of a member of {UnknownKeyCheck.Members} {reason}");
        var path = $"{UnknownKeyCheck.Members}.{label}";
        if (member.Value is not HoconObject fields)
            throw member.KeyOrigin.Error($"{path} must be an object with peer and client, but is {member.Value.Describe()}.");
        var hasNoClient = fields.Fields.GetValueOrDefault("client")?.Value is HoconScalar { Kind: ScalarKind.Null };
        return new MemberContact(name, ReadAddress("peer", peers), hasNoClient ? "" : ReadAddress("client", clients));

        string ReadAddress(string key, AddressReader reader)
        {
            if (!fields.Fields.TryGetValue(key, out var field))
                throw member.KeyOrigin.Error($"{path}.{key} is missing: write {key} = \"host:port\".");
            if (field.Value is not HoconScalar { Kind: ScalarKind.String } scalar)
            {
                throw field.KeyOrigin.Error(
                    $"{path}.{key} must be \"host:port\" with a port from 1 to 65535, such as \"127.0.0.1:7101\", "
                    + $"but is {field.Value.Describe()}.");
            }

            var address = reader.Read(scalar.Text, problem => field.KeyOrigin.Error($"{path}.{key} {problem}"));
            if (!usedAddresses.TryAdd(address, $"{path}.{key}"))
            {
                throw field.KeyOrigin.Error(
                    $"{path}.{key} is \"{address}\", which is also the value of {usedAddresses[address]}: "
                    + "each address needs its own host or port.");
            }

            return address;
        }
    }

    public static bool IsHostAndPort(string text) => HostAndPort.TryParse(text) is { Port: > 0 } && IsHost(text[..text.LastIndexOf(':')]);

    private static bool IsHost(string host)
    {
        if (host.StartsWith('[') && host.EndsWith(']'))
            return IPAddress.TryParse(host.AsSpan(1, host.Length - 2), out var ip) && ip.AddressFamily == AddressFamily.InterNetworkV6;
        return host.Length <= MaxHostLength && host.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_');
    }
}
