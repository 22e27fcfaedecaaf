using System.CommandLine;
using ActorQuorum.Cli.EtcdFlags;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Configuration;
using ActorQuorum.Configuration.Reading;
using ActorQuorum.Configuration.Sources;

namespace ActorQuorum.Cli.Offline;

/// <summary>
/// The options that <c>aq snapshot restore</c> shares with <c>etcdutl snapshot restore</c>, such as <c>--initial-cluster</c>. They describe
/// the new cluster instead of a configuration file.
/// </summary>
internal sealed class EtcdRestoreFlags : IOptionGroup
{
    private readonly Option<string?> _cluster = new("--initial-cluster")
    {
        Description = "All members of the new cluster, as for etcd. Use it instead of a configuration.", HelpName = "NAME=URL,...",
    };

    private readonly Option<string?> _token = new("--initial-cluster-token")
    {
        Description = $"The name of the new cluster, as for etcd [default: {EtcdDefaults.Token}].", HelpName = "NAME",
    };

    private readonly Option<string?> _peerUrls = new("--initial-advertise-peer-urls")
    {
        Description = "The peer URL of this member in --initial-cluster, as for etcd.", HelpName = "URL",
    };

    private readonly Option<string?> _logDirectory = new("--wal-dir") { Hidden = true };
    private readonly Option<string?> _mapSize = new("--initial-memory-map-size") { Hidden = true };

    private Option<string?>[] ClusterFlags => [_cluster, _token, _peerUrls];

    public static bool NamesNodeOrCluster(SettingSources sources) =>
        sources.Layers.SelectMany(layer => layer).Any(IsAboutNodeOrCluster);

    /// <summary>Returns the settings that etcdutl's options replace.</summary>
    public static IEnumerable<Setting> FindReplaced(SettingSources sources) =>
        sources.Layers.SelectMany(layer => layer).Where(IsReplaced);

    public IEnumerable<Symbol> Symbols => [.. ClusterFlags, _logDirectory, _mapSize];

    /// <summary>Returns the name of a given option that describes the cluster, or null.</summary>
    public string? FindGiven(ParseResult parsed) => ClusterFlags.FirstOrDefault(option => parsed.GetValue(option) is not null)?.Name;

    public bool HasMembers(ParseResult parsed) => parsed.GetValue(_cluster) is not null;

    public IEnumerable<string> FindIgnored(ParseResult parsed) =>
        ((Option<string?>[])[_logDirectory, _mapSize]).Where(option => parsed.GetValue(option) is not null).Select(option => option.Name);

    /// <summary>Returns the node that the options describe, with etcdutl's defaults. Its members have no client addresses.</summary>
    /// <exception cref="CommandFailedException">An option is invalid, or the options contradict each other.</exception>
    public NodeOptions ToOptions(ParseResult parsed, SettingSources sources)
    {
        var name = sources.NodeName ?? EtcdDefaults.Name;
        if (MembersReader.ValidateName(name) is { } nameProblem) throw Usage($"--name {nameProblem}");
        var token = parsed.GetValue(_token) ?? EtcdDefaults.Token;
        if (MembersReader.ValidateName(token) is { } tokenProblem) throw Usage($"{_token.Name} {tokenProblem}");
        var advertised = parsed.GetValue(_peerUrls)?.Split(',').Select(url => ParseUrl(_peerUrls, url)).ToArray();
        var listed = parsed.GetValue(_cluster)?.Split(',').Select(ParseMember).ToArray()
            ?? [new(name, advertised?[0] ?? ParseUrl(_peerUrls, EtcdDefaults.PeerUrl))];

        // etcd lists a member once for each of its URLs. A node has only one peer address, so the first URL counts.
        MemberContact[] members = [.. listed.DistinctBy(member => member.Name)];
        if (members.Length > MembersReader.MaxMembers)
            throw Usage($"{_cluster.Name} has {members.Length} members, but at most {MembersReader.MaxMembers} are allowed.");
        if (members.GroupBy(member => member.PeerAddress).FirstOrDefault(group => group.Count() > 1) is { } shared)
            throw Usage($"{_cluster.Name} gives {shared.Key} to several members: each needs its own host or port.");
        var self = members.FirstOrDefault(member => member.Name == name) ?? throw Usage(
            $"{_cluster.Name} has no member '{name}': set --name to one of {string.Join(", ", members.Select(member => member.Name))}.");
        if (advertised is not null && !advertised.Contains(self.PeerAddress))
            throw Usage($"{_cluster.Name} has {name} at {self.PeerAddress}, but {_peerUrls.Name} is {parsed.GetValue(_peerUrls)}.");
        return ReadLimits(sources, name) with { Name = name, ClusterName = token, Members = members };
    }

    /// <summary>
    /// Reads the data directory and the limits from environment variables and <c>--set</c>. Placeholder members are supplied, because the
    /// settings reader requires a complete node.
    /// </summary>
    private static NodeOptions ReadLimits(SettingSources sources, string name)
    {
        (string Key, string Value)[] node =
        [
            ("node.name", "n"), ("cluster.id", "c"), ("cluster.members.n.peer", "localhost:1"), ("cluster.members.n.client", "localhost:2"),
            ("node.data-dir", $"{name}.etcd"),
        ];
        return NodeOptionsReader.Load(new SettingSources
        {
            Layers =
            [
                [.. node.Select(setting => Setting.Create(setting.Key, setting.Value, "etcdutl's options"))],
                .. sources.Layers.Select(layer => layer.Where(setting => !IsReplaced(setting)).ToArray()),
            ],
        });
    }

    private static bool IsReplaced(Setting setting) => IsAboutNodeOrCluster(setting) && !KeyNames.AreSame(setting.Path[^1], "data-dir");

    private static bool IsAboutNodeOrCluster(Setting setting) =>
        setting.Path is [_, var section, ..] && (KeyNames.AreSame(section, "node") || KeyNames.AreSame(section, "cluster"));

    private static CommandFailedException Usage(string message) => new(ExitCode.Usage, message);

    private static string ParseUrl(Option option, string url) =>
        url.Trim().TrimEnd('/').Split("://") is ["http" or "https", var address] && MembersReader.IsHostAndPort(address)
            ? address
            : throw Usage($"{option.Name} has '{url}', but needs URLs such as http://10.0.0.1:2380.");

    private MemberContact ParseMember(string text)
    {
        if (text.Trim().Split('=', 2) is not [var name, var url])
            throw Usage($"{_cluster.Name} has '{text}', but needs members such as n1=http://10.0.0.1:2380.");
        return MembersReader.ValidateName(name) is { } problem
            ? throw Usage($"a name in {_cluster.Name} {problem}")
            : new(name, ParseUrl(_cluster, url));
    }
}
