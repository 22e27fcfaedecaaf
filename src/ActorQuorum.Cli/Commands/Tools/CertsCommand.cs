using System.CommandLine;
using System.Net;
using ActorQuorum.Cli.Certificates;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Configuration;
using ActorQuorum.Configuration.Reading;
using ActorQuorum.Configuration.Sources;
using ActorQuorum.Platform;
using ActorQuorum.Replicas;
using ActorQuorum.Tls;

namespace ActorQuorum.Cli.Commands.Tools;

/// <summary>
/// <c>aq certs</c>: creates a development CA and TLS certificates for nodes and users, and prints the settings that use them.
/// </summary>
internal static class CertsCommand
{
    private const string DefaultDirectory = "certs";
    private const string DefaultUser = "root";

    public static Command Build()
    {
        var nodes = new Argument<Node[]>("node")
        {
            Description = "The name of a node, and the host names or addresses used to reach it. Not needed with -c.",
            HelpName = "NAME=HOST,...",
            Arity = ArgumentArity.ZeroOrMore,
            CustomParser = result => [.. result.Tokens.Select(token => Parse(token.Value, result.AddError)).OfType<Node>()],
        };
        var configuration = new ConfigurationOptions();
        var users = new Option<string[]>("--user")
        {
            Description = $"A user to create a certificate for. Can be repeated [default: {DefaultUser}].", HelpName = "NAME",
        };
        var directory = new Option<string>("--dir")
        {
            Description = "The directory for the files.", HelpName = "DIR", DefaultValueFactory = _ => DefaultDirectory,
        };
        var days = new Option<int>("--days")
        {
            Description = "How many days the certificates are valid.", HelpName = "N", DefaultValueFactory = _ => 365,
        };
        var command = new DocumentedCommand(
            "certs",
            "Creates a development CA and TLS certificates for nodes and users. Existing files are kept, so delete a certificate to renew "
            + "it.",
            "aq certs -c config/cluster.conf",
            "aq certs n1=10.0.0.1,n1.example.org n2=10.0.0.2 n3=10.0.0.3",
            "aq certs --user alice              # an additional user")
        {
            nodes, users, directory, days, configuration,
        };
        command.SetAction(parsed =>
        {
            var lifetime = TimeSpan.FromDays(NumberRange.Check("--days", parsed.GetValue(days), 1, 3650));
            var listed = parsed.GetValue(nodes) ?? [];
            var sources = configuration.GetSources(parsed);

            // Without listed nodes, also use members that are configured through environment variables.
            var isConfigured = configuration.IsGiven(parsed)
                || (listed.Length == 0 && sources.Layers[0].Any(setting => setting.Path.Any(key => KeyNames.AreSame(key, "members"))));
            Node[] members = [.. listed, .. isConfigured ? LoadNodes(sources) : []];
            var names = parsed.GetValue(users) is { Length: > 0 } userNames ? userNames : [DefaultUser];
            if (names.FirstOrDefault(name => MembersReader.ValidateName(name) is not null) is { } invalidName)
                throw CommandFailedException.Usage($"--user: the name {MembersReader.ValidateName(invalidName)}");
            try
            {
                Create(parsed.GetRequiredValue(directory), members, names, lifetime);
            }
            catch (Exception e) when (CertificateFile.IsUnreadable(e))
            {
                throw new CommandFailedException($"cannot create the certificates: {e.Message}", e);
            }
        });
        return command;
    }

    private static void Create(string directory, Node[] nodes, string[] users, TimeSpan lifetime)
    {
        using var folder = new CertificateFolder(directory, DateTimeOffset.UtcNow, lifetime);
        foreach (var node in nodes.GroupBy(node => node.Name))
            AddNode(folder, node.Key, [.. node.SelectMany(each => each.Hosts).Distinct()]);
        foreach (var user in users) folder.AddUser(user);
        var summary = folder.Created.Count == 0 ? "All files already exist" : $"Created {string.Join(", ", folder.Created)}";
        Console.WriteLine($"{summary} in {folder.Paths.Folder}.");
        if (nodes.Length > 0)
        {
            Console.WriteLine(
                $"""

                Add this to the configuration of all nodes. Each node needs its own two files, and ca.crt. Keep ca.key secret:

                {folder.Paths.Settings}
                """);
        }

        Console.WriteLine(
            $"""

            Clients need:

            {folder.Paths.GetExportCommand(users[0])}
            """);
    }

    private static void AddNode(CertificateFolder folder, string name, string[] hosts)
    {
        var wildcards = Array.FindAll(hosts, host => new HostAndPort(host, 0).HasWildcard);
        if (wildcards.Length > 0)
            Console.Error.WriteLine(
                $"warning: the certificate of {name} omits {wildcards[0]}, because clients cannot connect to a wildcard address. "
                + $"If other machines connect to the node, pass its host name or IP address: {name}=HOST.");
        string[] connectableHosts = [.. hosts.Except(wildcards)];
        folder.AddNode(name, connectableHosts);
        if (folder.FindMissingHosts(name, connectableHosts) is not [_, ..] missing) return;
        Console.Error.WriteLine(
            $"warning: {folder.Paths.GetCertificatePath(name)} exists, but is not valid for {string.Join(", ", missing)}. "
            + "Delete it, and run this command again.");
    }

    /// <summary>
    /// Returns each configured member with the hosts that its certificate needs. For a wildcard address, these include the host that a node
    /// on this machine would advertise instead.
    /// </summary>
    private static IEnumerable<Node> LoadNodes(SettingSources sources)
    {
        MemberInfo[] members =
        [
            .. NodeOptionsReader.LoadMembers(sources)
                .Select((member, i) => new MemberInfo(new((ulong)i + 1), member.Name, member.PeerAddress, member.ClientAddress)),
        ];
        return members.Select(member => new Node(
            member.Name, [.. GetHosts(member), .. GetHosts(new AdvertisedAddresses(member, members).Of(member))]));
    }

    private static IEnumerable<string> GetHosts(MemberInfo member) =>
        ((string[])[member.PeerAddress, member.ClientAddress]).Select(address => HostAndPort.TryParse(address)?.Host).OfType<string>();

    private static Node? Parse(string word, Action<string> fail)
    {
        if (word.Split('=', 2) is [var name, var list] && MembersReader.ValidateName(name) is null)
        {
            var hosts = Array.ConvertAll(list.Split(',', StringSplitOptions.RemoveEmptyEntries), host => host.Trim('[', ']'));
            if (hosts.Length > 0 && hosts.All(IsHost)) return new(name, hosts);
        }

        fail($"'{word}' is not NAME=HOST,..., such as n1=10.0.0.1,n1.example.org.");
        return null;
    }

    private static bool IsHost(string text) => IPAddress.TryParse(text, out _) || Uri.CheckHostName(text) == UriHostNameType.Dns;

    private sealed record Node(string Name, IReadOnlyList<string> Hosts);
}
