using ActorQuorum.Configuration.Loading;
using ActorQuorum.Configuration.Reading;
using ActorQuorum.Configuration.Sources;
using Microsoft.Extensions.Configuration;

namespace ActorQuorum.Configuration;

/// <summary>Reads a node's settings from a file or an IConfiguration, with defaults from the built-in <c>reference.conf</c>.</summary>
public static class NodeOptionsReader
{
    /// <summary>Reads and validates a HOCON file or an <c>appsettings.json</c>.</summary>
    /// <param name="path">
    /// The path of the file. Includes are resolved relative to this file, and other paths relative to the current directory.
    /// </param>
    /// <param name="nodeName">The name of this node. It overrides the name in the file, so one file can serve the whole cluster.</param>
    /// <returns>The node's settings.</returns>
    /// <exception cref="ConfigurationException">The file is missing or invalid. The message has the details.</exception>
    public static NodeOptions Load(string path, string? nodeName = null)
    {
        ArgumentNullException.ThrowIfNull(path);
        return Load(new SettingSources { Files = [path], NodeName = nodeName });
    }

    /// <summary>Reads and validates the <c>actorquorum</c> section of a configuration from any source.</summary>
    /// <param name="configuration">The application's configuration, or the section itself.</param>
    /// <returns>The node's settings.</returns>
    /// <exception cref="ConfigurationException">The section is missing or invalid. The message has the details.</exception>
    public static NodeOptions Read(IConfiguration configuration)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        return Load(ApplicationSettings.Read(configuration));
    }

    /// <exception cref="ConfigurationException">A source is missing or invalid.</exception>
    internal static NodeOptions Load(SettingSources sources)
    {
        var settings = new MergedSettings(sources);
        try
        {
            return Read(settings, sources.NodeName);
        }
        catch (ConfigurationException e) when (settings.MissingIncludes.Count > 0)
        {
            throw settings.MentionIncludes(e);
        }
    }

    /// <summary>Reads only the cluster's members. The sources do not have to specify a node name.</summary>
    /// <exception cref="ConfigurationException">A source is missing or invalid.</exception>
    internal static IReadOnlyList<MemberContact> LoadMembers(SettingSources sources)
    {
        var settings = new MergedSettings(sources);
        var values = settings.Resolve(sources.NodeName).Node;
        UnknownKeyCheck.Check(values);

        // Accept https:// addresses without reading the TLS settings, because the certificates may not exist yet.
        var anyScheme = new AddressReader(IsTls: true, TlsKey: null);
        return MembersReader.Read(settings.ToSection(values).Section("cluster"), anyScheme, anyScheme);
    }

    private static NodeOptions Read(MergedSettings settings, string? nodeName)
    {
        var (values, akkaField) = settings.Resolve(nodeName);
        UnknownKeyCheck.Check(values);
        List<string> warnings = [.. settings.MissingIncludes, .. settings.Ignored];
        var akka = AkkaSection.Read(akkaField, warnings);

        var root = settings.ToSection(values);
        var cluster = root.Section("cluster");
        var election = SettingsReader.ReadElection(root.Section("election"));
        var server = SettingsReader.ReadServer(root.Section("server"));
        var peers = new AddressReader(AkkaSection.HasTls(akka), AkkaSection.TlsKey);
        var isRaft = election.Protocol == ElectionProtocol.Raft;
        var members = isRaft || MembersReader.HasMembers(cluster)
            ? MembersReader.Read(cluster, peers, ServerTlsReader.GetAddressReader(server.Tls))
            : [];
        var name = ReadName(root.Section("node"), isRaft ? members : null, nodeName);
        if (isRaft && members.Single(member => member.Name == name).ClientAddress.Length == 0)
            throw cluster.Error("members", $"has no client address for this node, {name}: only those of the others can be null.");
        var storage = SettingsReader.StorageSection(root, settings.Start);
        return new NodeOptions
        {
            Name = name,
            DataDirectory = ReadDataDirectory(settings, root.Section("node"), nodeName),
            Storage = storage.Choice<StorageKind>("kind"),
            ClusterName = ReadClusterName(cluster),
            Members = members,
            ReportsClientAddress = members.Any(member => member.ClientAddress.Length == 0),
            JoinAddresses = AddressReader.ReadEndpoints(cluster, "join") is var join && (isRaft || join.Length == 0)
                ? join
                : throw cluster.Error("join",
                    "needs election.protocol = raft. In the broadcast election (constant), nodes discover each other."),
            HasInsecurePeers = root.Section("peers").Flag("insecure"),
            HasPeerLanes = root.Section("peers").Flag("lanes"),
            PeerListenAddress = peers.ReadListen(root.Section("peers"), "listen"),
            PeerDialAddresses = peers.ReadByName(root.Section("peers"), "dial"),
            Election = election,
            Discovery = BroadcastElectionReader.ReadDiscovery(root.Section("discovery")),
            Limits = SettingsReader.ReadLimits(root.Section("limits")),
            Log = SettingsReader.ReadLog(storage),
            Snapshot = SettingsReader.ReadSnapshot(root.Section("snapshot"), root.Section("limits")),
            Compaction = SettingsReader.ReadCompaction(root.Section("compaction")),
            Backup = SettingsReader.ReadBackup(root.Section("backup")),
            Runtime = root.Choice<NodeRuntime>("runtime"),
            Akka = akka,
            Metrics = SettingsReader.ReadMetrics(root.Section("metrics")),
            Server = server,
            Roles = SettingsReader.ReadRoles(root.Section("roles")),
            Logging = LoggingReader.Read(root.Section("logging")),
            Warnings = warnings.Count > 0 ? [.. warnings] : Array.Empty<string>(),
        };
    }

    /// <summary>Reads and validates the node's name.</summary>
    /// <remarks><paramref name="members"/> is null in a broadcast election, which has no configured member list.</remarks>
    private static string ReadName(SettingsSection node, IReadOnlyList<MemberContact>? members, string? nodeName)
    {
        var names = string.Join(", ", members?.Select(m => m.Name) ?? []);
        var name = node.OptionalText("name")
            ?? throw node.Error(
                "name",
                "is missing: set it, or start with -n NAME" + (members is null ? "." : $"; the members are {names}.")
                + " An application can pass the name to NodeOptionsReader.Load.");
        if (MembersReader.ValidateName(name) is { } reason) throw node.Error("name", reason);
        if (members is null || members.Any(m => m.Name == name)) return name;
        var source = nodeName is null ? "" : " (from the command line)";
        var advice = members.Any(m => KeyNames.AreSame(m.Name, name))
            ? $"spell it the same way, or give each member its exact name, as in {EnvironmentSettings.Prefix}CLUSTER__MEMBERS__0__NAME"
            : $"use one of these names, or add the node to {UnknownKeyCheck.Members}";
        throw node.Error("name", $"is '{name}'{source}, but the members are {names}: {advice}.");
    }

    private static string ReadDataDirectory(MergedSettings settings, SettingsSection node, string? nodeName)
    {
        var configured = node.OptionalPath("data-dir") ?? node.Text("data-dir");
        if (nodeName is null) return configured;

        // Resolve the directory again with a name that no member can have, to find out whether the directory depends on the name.
        var impossibleName = new string('-', MembersReader.MaxNameLength + 1);
        return DataDirectoryResolver.Resolve(configured, Node(impossibleName).Text("data-dir"), nodeName, Node(null).OptionalText("name"));

        SettingsSection Node(string? name) => settings.ToSection(settings.Resolve(name).Node).Section("node");
    }

    private static string ReadClusterName(SettingsSection cluster)
    {
        var name = cluster.Text("id");
        return MembersReader.ValidateName(name) is { } reason ? throw cluster.Error("id", reason) : name;
    }
}
