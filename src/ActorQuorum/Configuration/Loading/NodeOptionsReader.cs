using ActorQuorum.Configuration.Hocon;
using ActorQuorum.Configuration.Loading;
using ActorQuorum.Configuration.Reading;
using Microsoft.Extensions.Configuration;

namespace ActorQuorum.Configuration;

/// <summary>Reads a node's settings from a HOCON file, with defaults from the built-in <c>reference.conf</c>.</summary>
public static class NodeOptionsReader
{
    private const string RootSyntax = ReferenceConfiguration.RootKey + " { … }";

    /// <summary>Reads and validates a configuration file.</summary>
    /// <param name="path">
    /// The path of the file. Includes are resolved relative to this file, and other paths relative to the current directory.
    /// </param>
    /// <param name="nodeName">The name of this node. It overrides the name in the file, so one file can serve the whole cluster.</param>
    /// <returns>The node's settings.</returns>
    /// <exception cref="ConfigurationException">The file is missing or invalid. The message has the details.</exception>
    public static NodeOptions Load(string path, string? nodeName = null)
    {
        ArgumentNullException.ThrowIfNull(path);
        var file = HoconFiles.Read(path, out var missing);
        try
        {
            return Read(file, GetRootOrigin(file, path), nodeName) with
            {
                Akka = AkkaSection.Read(path, nodeName),
                Warnings = missing.Count > 0 ? missing : [],
            };
        }
        catch (ConfigurationException e) when (missing.Count > 0)
        {
            // A missing include is the likely cause, so mention it in the error.
            throw new ConfigurationException(e.File, e.Line, $"{e.Problem} {string.Join(' ', missing)}", e);
        }
    }

    /// <summary>Reads and validates the <c>actorquorum</c> section of a configuration from any source.</summary>
    /// <param name="configuration">The program's configuration, or the section itself.</param>
    /// <returns>The node's settings.</returns>
    /// <exception cref="ConfigurationException">The section is missing or invalid. The message has the details.</exception>
    public static NodeOptions Read(IConfiguration configuration)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        var layer = ConfigurationLayer.Create(configuration);
        return Read(layer, layer.Origin, nodeName: null);
    }

    private static NodeOptions Read(ObjectNode file, Origin start, string? nodeName)
    {
        var values = Merge(file, nodeName, start);
        UnknownKeyCheck.Check(values);

        var root = new SettingsSection("", values, ReferenceConfiguration.Values, start);
        var cluster = root.Section("cluster");
        var election = SettingsReader.ReadElection(root.Section("election"));
        var isRaft = election.Protocol == ElectionProtocol.Raft;
        var members = isRaft || MembersReader.HasMembers(cluster) ? MembersReader.Read(cluster) : [];
        var name = ReadName(root.Section("node"), isRaft ? members : null, nodeName);
        var storage = SettingsReader.StorageSection(root, start);
        return new NodeOptions
        {
            Name = name,
            DataDirectory = ReadDataDirectory(file, nodeName, start),
            Storage = SettingsReader.ReadStorageKind(storage),
            ClusterName = ReadClusterName(cluster),
            Members = members,
            HasInsecurePeers = root.Section("peers").Flag("insecure"),
            PeerListenAddress = root.Section("peers").OptionalText("listen"),
            Election = election,
            Discovery = ConstantElectionReader.ReadDiscovery(root.Section("discovery")),
            Limits = SettingsReader.ReadLimits(root.Section("limits")),
            Log = SettingsReader.ReadLog(storage),
            Snapshot = SettingsReader.ReadSnapshot(root.Section("snapshot"), root.Section("limits")),
            Compaction = SettingsReader.ReadCompaction(root.Section("compaction")),
            Runtime = SettingsReader.ReadRuntime(root),
            Metrics = SettingsReader.ReadMetrics(root.Section("metrics")),
            Server = SettingsReader.ReadServer(root.Section("server")),
            Roles = SettingsReader.ReadRoles(root.Section("roles")),
            Logging = LoggingReader.Read(root.Section("logging")),
        };
    }

    /// <summary>Reads only the cluster's members. The file does not have to specify a node name.</summary>
    /// <exception cref="ConfigurationException">The file is missing or invalid.</exception>
    internal static IReadOnlyList<MemberContact> LoadMembers(string path)
    {
        var file = HoconFiles.Read(path);
        var start = GetRootOrigin(file, path);
        var values = Merge(file, null, start);
        UnknownKeyCheck.Check(values);
        return MembersReader.Read(new SettingsSection("", values, ReferenceConfiguration.Values, start).Section("cluster"));
    }

    /// <summary>Returns the position of the file's <c>actorquorum</c> object, for errors about missing keys.</summary>
    private static Origin GetRootOrigin(ObjectNode file, string path)
    {
        const string Root = ReferenceConfiguration.RootKey;

        // Other root keys are ignored, so a typo would silently drop a setting. A variable may have a similar name, though.
        foreach (var (key, values) in file.Fields)
            if (key != Root && Spelling.Nearest(key, [Root]) is not null && (!file.Fields.ContainsKey(Root) || values.Any(HasSettings)))
                throw values[0].KeyOrigin.Error($"unknown key '{key}'; did you mean '{Root}'?");
        return file.Fields.TryGetValue(Root, out var assignments)
            ? assignments[^1].KeyOrigin
            : throw new Origin(path, 1).Error($"the object '{Root}' is missing: write the node's settings as {RootSyntax}.");
    }

    private static bool HasSettings(Assignment assignment) =>
        assignment.Value is ObjectNode inner && inner.Fields.Keys.Any(ReferenceConfiguration.Values.Fields.ContainsKey);

    /// <summary>
    /// Reads another library's top-level section, with the same substitutions as the node's settings. Returns null if it is missing.
    /// </summary>
    internal static HoconField? ReadTopLevelSection(string path, string key, string? nodeName = null)
    {
        var file = HoconFiles.Read(path);
        return Resolve(file, nodeName, GetRootOrigin(file, path)).Fields.GetValueOrDefault(key);
    }

    private static HoconObject Merge(ObjectNode file, string? nodeName, Origin start)
    {
        var field = Resolve(file, nodeName, start).Fields[ReferenceConfiguration.RootKey];
        return field.Value as HoconObject
            ?? throw start.Error($"{ReferenceConfiguration.RootKey} must be an object, {RootSyntax}, but is {field.Value.Describe()}.");
    }

    private static HoconObject Resolve(ObjectNode file, string? nodeName, Origin start)
    {
        List<ObjectNode> layers = [ReferenceConfiguration.Node, file];
        if (nodeName is not null)
        {
            // Add the name before substitutions are resolved, so that ${actorquorum.node.name} refers to it.
            var commandLine = new ObjectNode(start);
            var name = new LiteralNode(new HoconScalar(start, ScalarKind.String, nodeName));
            commandLine.Assign([ReferenceConfiguration.RootKey, "node", "name"], start, name);
            layers.Add(commandLine);
        }

        return HoconReader.Resolve(layers);
    }

    /// <remarks><paramref name="members"/> is null in a constant election, which has no configured member list.</remarks>
    private static string ReadName(SettingsSection node, IReadOnlyList<MemberContact>? members, string? nodeName)
    {
        var names = string.Join(", ", members?.Select(m => m.Name) ?? []);
        var name = node.OptionalText("name")
            ?? throw node.Error(
                "name", "is missing: set it, or start with -n NAME" + (members is null ? "." : $"; the members are {names}."));
        if (MembersReader.ValidateName(name) is { } reason) throw node.Error("name", reason);
        if (members is null || members.Any(m => m.Name == name)) return name;
        var source = nodeName is null ? "" : " (from the command line)";
        throw node.Error(
            "name",
            $"is '{name}'{source}, but the members are {names}: use one of these names, or add the node to {UnknownKeyCheck.Members}.");
    }

    private static string ReadDataDirectory(ObjectNode file, string? nodeName, Origin start)
    {
        var configured = Node(nodeName).Text("data-dir");
        if (nodeName is null) return configured;

        // Resolve the directory again with a name that no member can have, to find out whether the directory depends on the name.
        var impossibleName = new string('-', MembersReader.MaxNameLength + 1);
        return DataDirectoryResolver.Resolve(configured, Node(impossibleName).Text("data-dir"), nodeName, Node(null).OptionalText("name"));

        SettingsSection Node(string? name) =>
            new SettingsSection("", Merge(file, name, start), ReferenceConfiguration.Values, start).Section("node");
    }

    private static string ReadClusterName(SettingsSection cluster)
    {
        var name = cluster.Text("id");
        return MembersReader.ValidateName(name) is { } reason ? throw cluster.Error("id", reason) : name;
    }
}
