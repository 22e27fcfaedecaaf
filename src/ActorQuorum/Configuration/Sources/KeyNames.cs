using ActorQuorum.Configuration.Hocon;
using ActorQuorum.Configuration.Reading;

namespace ActorQuorum.Configuration.Sources;

/// <summary>
/// Compares configuration keys while ignoring letter case, '-' and '_', so that <c>DataDir</c> and <c>DATA_DIR</c> both match
/// <c>data-dir</c>.
/// </summary>
internal static class KeyNames
{
    public static bool AreSame(string a, string b) => Normalize(a) == Normalize(b);

    public static string Normalize(string key) => string.Concat(key.Where(c => c is not ('-' or '_')).Select(char.ToLowerInvariant));

    /// <summary>Whether a key is in upper case, like the name of an environment variable.</summary>
    public static bool IsUpperCase(string key) => key.Any(char.IsUpper) && !key.Any(char.IsLower);

    /// <summary>
    /// Returns the known keys of the section at a path, which starts with the root key. The result is empty if the path is not a section.
    /// </summary>
    public static IReadOnlyCollection<string> GetKnown(string[] path) => path switch
    {
        [] => [ReferenceConfiguration.RootKey, AkkaKeys.Root],
        [AkkaKeys.Root, ..] => AkkaKeys.GetKnown(path),
        [_, "cluster", "members", _] => UnknownKeyCheck.MemberKeys,
        [_] => [.. ReferenceConfiguration.Values.Fields.Keys, AkkaKeys.Root],
        _ => path.Skip(1).Aggregate(
            (HoconObject?)ReferenceConfiguration.Values, (section, key) => section?.Fields.GetValueOrDefault(key)?.Value as HoconObject)
            is { } found ? found.Fields.Keys : [],
    };
}
