using ActorQuorum.Configuration.Hocon;
using ActorQuorum.Configuration.Reading;

namespace ActorQuorum.Configuration.Sources;

/// <summary>
/// Merges all sources of a node's configuration for <see cref="NodeOptionsReader"/>. From lowest to highest precedence, they are
/// <c>reference.conf</c>, the files, the flat sources such as environment variables and flags, and the node name from the command line.
/// </summary>
internal sealed class MergedSettings
{
    private const string Root = ReferenceConfiguration.RootKey;
    private const string RootSyntax = Root + " { … }";

    private readonly ObjectNode[] _layers;

    /// <exception cref="ConfigurationException">A file is missing or malformed, or no source has the root key.</exception>
    public MergedSettings(SettingSources sources)
    {
        List<ObjectNode> files = [];
        List<string> missing = [];
        foreach (var path in sources.Files)
        {
            files.Add(HoconFiles.Read(path, out var missingHere));
            missing.AddRange(missingHere);
        }

        if (sources.Text is { } text) files.Add(HoconFiles.ReadText(text, sources.Name));
        MissingIncludes = missing;
        Ignored = [.. IgnoredSettings.Find(files, sources.VariableNames)];
        Start = sources.Files is [var first, ..] ? new(first, 1) : new(sources.Name, 0);
        try
        {
            _layers = Rewrite(keepsUpperCase: false);
            foreach (var file in _layers.Take(files.Count)) CheckRootKeys(file);
            if (files.Count > 0) Start = FindStart(files.Count);

            // Member names from environment variables are lowercased, unless the node's own name shows that the names are in upper case.
            if (sources.Layers.Count > 0 && IsNodeNameUpperCase(sources.NodeName)) _layers = Rewrite(keepsUpperCase: true);
        }
        catch (ConfigurationException e) when (missing.Count > 0)
        {
            throw MentionIncludes(e);
        }

        ObjectNode[] Rewrite(bool keepsUpperCase)
        {
            var normalizer = new KeyNormalizer(keepsUpperCase);
            return
            [
                .. files.Select(file => normalizer.Rewrite(file, isFile: true)),
                .. sources.Layers.Select(layer => normalizer.Rewrite(Setting.ToLayer(layer, Start), isFile: false)),
            ];
        }
    }

    /// <summary>The position of the root object, for errors about missing keys.</summary>
    public Origin Start { get; }

    /// <summary>Warnings about optional includes that do not exist.</summary>
    public IReadOnlyList<string> MissingIncludes { get; }

    /// <summary>Warnings about input that looks like a setting but has no effect.</summary>
    public IReadOnlyList<string> Ignored { get; }

    /// <summary>Adds the missing includes to an error's message, because they are its likely cause.</summary>
    public ConfigurationException MentionIncludes(ConfigurationException e) =>
        new(e.File, e.Line, $"{e.Problem} {string.Join(' ', MissingIncludes)}", e);

    /// <summary>Merges the sources and resolves the substitutions.</summary>
    /// <param name="nodeName">Overrides <c>node.name</c>, also in <c>${actorquorum.node.name}</c>.</param>
    public (HoconObject Node, HoconField? Akka) Resolve(string? nodeName)
    {
        var name = Setting.ToLayer(nodeName is null ? [] : [new([Root, "node", "name"], nodeName, Start)], Start);
        var fields = HoconReader.Resolve([ReferenceConfiguration.Node, .. _layers, name]).Fields;
        return fields[Root].Value is HoconObject node
            ? (node, fields.GetValueOrDefault(AkkaKeys.Root))
            : throw Start.Error($"{Root} must be an object, {RootSyntax}, but is {fields[Root].Value.Describe()}.");
    }

    public SettingsSection ToSection(HoconObject node) => new("", node, ReferenceConfiguration.Values, Start);

    /// <summary>
    /// Rejects a misspelled root key such as <c>actorqourum</c>, which would otherwise be ignored along with its settings. A similar key is
    /// allowed if the file also has the correct one and the similar key contains no settings, because the user may have defined it for
    /// substitutions.
    /// </summary>
    private static void CheckRootKeys(ObjectNode file)
    {
        foreach (var (key, values) in file.Fields)
        {
            var isRewritten = KeyNames.AreSame(key, Root) && file.Fields.ContainsKey(Root);
            if (!isRewritten && Spelling.Nearest(key, [Root]) is not null && (!file.Fields.ContainsKey(Root) || values.Any(HasSettings)))
                throw values[0].KeyOrigin.Error($"unknown key '{key}'; did you mean '{Root}'?");
        }
    }

    private static bool HasSettings(Assignment assignment) =>
        assignment.Value is ObjectNode inner && inner.Fields.Keys.Any(ReferenceConfiguration.Values.Fields.ContainsKey);

    private Origin FindStart(int fileCount) =>
        _layers.Take(fileCount).FirstOrDefault(file => file.Fields.ContainsKey(Root))?.Fields[Root][^1].KeyOrigin
        ?? (_layers.Any(layer => layer.Fields.ContainsKey(Root))
            ? Start
            : throw Start.Error($"the object '{Root}' is missing: write the node's settings as {RootSyntax}."));

    private bool IsNodeNameUpperCase(string? nodeName) =>
        Resolve(nodeName).Node.Fields.GetValueOrDefault("node")?.Value is HoconObject node
        && node.Fields.GetValueOrDefault("name")?.Value is HoconScalar name && KeyNames.IsUpperCase(name.Text);
}
