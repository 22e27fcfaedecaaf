using ActorQuorum.Configuration.Hocon;
using ActorQuorum.Configuration.Reading;
using Microsoft.Extensions.Configuration;

namespace ActorQuorum.Configuration.Sources;

/// <summary>Reads a node's settings from an application's <see cref="IConfiguration"/>, for <see cref="NodeOptionsReader"/>.</summary>
/// <remarks>
/// <see cref="IConfiguration"/> treats <c>DataDir</c> and <c>DATA_DIR</c> as different keys, so it cannot decide which overrides the other.
/// Each of its providers therefore becomes a separate layer, and later providers win after the keys are normalized.
/// </remarks>
internal static class ApplicationSettings
{
    private const string Root = ReferenceConfiguration.RootKey;

    /// <exception cref="ConfigurationException">The section does not exist.</exception>
    public static SettingSources Read(IConfiguration configuration)
    {
        Setting[][] layers = configuration is IConfigurationRoot root
            ? [.. ListLayers(root).Select(provider => Read(provider, []).Select(setting => WithMergedMemberName(root, setting)).ToArray())]
            : ReadSection(configuration);
        if (!layers.SelectMany(layer => layer).Any(one => IsKey(one.Path[0], Root) && (one.Path.Count > 1 || one.Value is not null)))
        {
            throw new Origin("configuration", 0).Error(
                $"the section '{Root}' is missing: write the node's settings there, as in a configuration file. "
                + "For development, call AddActorQuorum(NodeOptions.Local()), which needs no configuration.");
        }

        var section = IsRoot(configuration) ? (IConfigurationSection)configuration : configuration.GetSection(Root);
        return new() { Layers = layers, Name = $"configuration {section.Path}" };
    }

    private static IEnumerable<IConfigurationProvider> ListLayers(IConfigurationRoot root) =>
        root.Providers.SelectMany(provider => ((provider as HoconConfigurationProvider)?.Overrides ?? []).Prepend(provider));

    private static IEnumerable<Setting> Read(IConfigurationProvider provider, string[] path)
    {
        var key = path.Length == 0 ? null : ConfigurationPath.Combine(path);
        if (key is not null && provider.TryGet(key, out var value)) yield return new(path, value, new($"configuration {key}", 0));
        if (path.Length > HoconLimits.NestingDepth) yield break;
        foreach (var child in provider.GetChildKeys([], key).Distinct(StringComparer.OrdinalIgnoreCase))
        {
            if (key is null && !IsKey(child, Root) && !IsKey(child, AkkaKeys.Root)) continue;
            foreach (var setting in Read(provider, [.. path, child])) yield return setting;
        }
    }

    /// <summary>Unifies the letter case of a member's name in a path such as <c>actorquorum:cluster:members:N1:peer</c>.</summary>
    /// <remarks>
    /// If one provider has <c>N1</c> and another <c>n1</c>, this uses the spelling that the merged <see cref="IConfiguration"/> shows.
    /// The cluster ID is a hash of the names, and existing data directories store the ID for that spelling. That applies only to a member
    /// whose keys are exactly <c>peer</c> and <c>client</c>, so other members are left unchanged.
    /// </remarks>
    private static Setting WithMergedMemberName(IConfiguration root, Setting setting) =>
        setting.Path is [_, _, var members, var name, _] && KeyNames.AreSame(members, "members")
        && root.GetSection(ConfigurationPath.Combine(setting.Path.Take(3))).GetChildren()
            .FirstOrDefault(member => member.Key.Equals(name, StringComparison.OrdinalIgnoreCase)) is { } mergedMember
        && mergedMember.GetChildren().All(key => key.Key is "peer" or "client")
            ? setting with { Path = [.. setting.Path.Take(3), mergedMember.Key, setting.Path[4]] }
            : setting;

    /// <summary>
    /// Reads a section instead of a whole configuration. A section does not reveal its providers, so their order is guessed: keys such as
    /// <c>DATA_DIR</c> are assumed to come from environment variables, and override the others.
    /// </summary>
    private static Setting[][] ReadSection(IConfiguration configuration)
    {
        var sections = IsRoot(configuration)
            ? [(IConfigurationSection)configuration]
            : configuration.GetChildren().Where(child => IsKey(child.Key, Root) || IsKey(child.Key, AkkaKeys.Root));
        var settings = sections.SelectMany(section => Read(section, [section.Key])).ToLookup(setting => setting.Path.Any(IsVariableKey));
        Setting[][] layers = [[.. settings[false]], [.. settings[true]]];
        foreach (var settingsOfKey in layers.SelectMany(layer => layer.GroupBy(setting => NormalizePath(setting.Path))))
        {
            if (settingsOfKey.DistinctBy(setting => setting.Value).ToArray() is [var first, var second, ..])
                throw second.Origin.Error($"{first.Origin} sets the same key: remove one, or pass the whole configuration, not a section.");
        }

        return layers;

        static bool IsVariableKey(string key) => KeyNames.IsUpperCase(key) && key.Contains('_', StringComparison.Ordinal);

        // In actorquorum:cluster:members:NAME:peer, the name is not normalized, because '-' and '_' matter in it.
        static string NormalizePath(IReadOnlyList<string> path) =>
            string.Join(':', path.Select((key, index) => index == 3 && path.Count == 5 ? key : KeyNames.Normalize(key)));
    }

    private static IEnumerable<Setting> Read(IConfigurationSection section, string[] path) =>
        path.Length <= HoconLimits.NestingDepth && section.GetChildren().ToArray() is [_, ..] children
            ? children.SelectMany(child => Read(child, [.. path, child.Key]))
            : [new(path, section.Value, new($"configuration {section.Path}", 0))];

    private static bool IsRoot(IConfiguration configuration) => configuration is IConfigurationSection section && IsKey(section.Key, Root);

    private static bool IsKey(string key, string known) => KeyNames.AreSame(key.Split('.')[0], known);
}
