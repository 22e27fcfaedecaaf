using ActorQuorum.Configuration.Hocon;
using ActorQuorum.Configuration.Reading;

namespace ActorQuorum.Configuration.Sources;

/// <summary>
/// One configuration value from a flat source: an environment variable, a command-line flag, or a provider of an <c>IConfiguration</c>.
/// </summary>
/// <param name="Path">The key as the user spelled it, starting with the root key.</param>
/// <param name="Value">The text, or null.</param>
/// <param name="Origin">The source, for messages.</param>
internal sealed record Setting(IReadOnlyList<string> Path, string? Value, Origin Origin)
{
    /// <summary>Creates a setting from a key such as <c>election.timeout</c>. The root key is optional.</summary>
    public static Setting Create(string key, string? value, string source)
    {
        var path = key.Split([".", ":", "__"], StringSplitOptions.None);
        if (KeyNames.AreSame(path[0], ReferenceConfiguration.RootKey)) path = path[1..];

        // The name of a member can contain dots.
        if (path is [var cluster, var members, _, _, ..] && KeyNames.AreSame(cluster, "cluster") && KeyNames.AreSame(members, "members"))
            path = [cluster, members, string.Join('.', path[2..^1]), path[^1]];
        return new([ReferenceConfiguration.RootKey, .. path], value, new(source, 0));
    }

    /// <summary>
    /// Converts settings to a HOCON syntax tree, so that they can be merged with files. Later settings override earlier ones.
    /// </summary>
    public static ObjectNode ToLayer(IReadOnlyList<Setting> settings, Origin origin)
    {
        var root = new ObjectNode(origin);
        foreach (var (path, value, source) in settings)
        {
            if (path.Count > HoconLimits.NestingDepth) throw source.Error($"the key has more than {HoconLimits.NestingDepth} parts.");

            // Trim the newline that an environment variable keeps when its value was read from a file.
            var scalar = value is null
                ? new HoconScalar(source, ScalarKind.Null, "null")
                : new HoconScalar(source, ScalarKind.String, value.TrimEnd('\r', '\n'));
            root.Assign([.. path], source, new LiteralNode(scalar));
        }

        return root;
    }
}
