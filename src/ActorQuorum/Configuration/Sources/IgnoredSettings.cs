using ActorQuorum.Configuration.Hocon;
using ActorQuorum.Configuration.Reading;

namespace ActorQuorum.Configuration.Sources;

/// <summary>
/// Finds input that looks like a setting but has no effect: a section outside <c>actorquorum { }</c>, or an environment variable with
/// single instead of double underscores. These cause warnings rather than errors, because they may have another purpose.
/// </summary>
internal static class IgnoredSettings
{
    private const string Root = ReferenceConfiguration.RootKey;

    public static IEnumerable<string> Find(IReadOnlyList<ObjectNode> files, IReadOnlyList<string> variableNames)
    {
        var substituted = files.SelectMany(GetSubstitutions).ToHashSet();
        foreach (var (key, assignments) in files.SelectMany(file => file.Fields))
        {
            if (!substituted.Contains(key) && IsMisplaced(key, assignments[0].Value))
                yield return $"{assignments[0].KeyOrigin}: '{key}' has no effect here: move it into {Root} {{ … }}.";
        }

        foreach (var name in variableNames.Where(name => name.StartsWith(Root + "_", StringComparison.OrdinalIgnoreCase)))
        {
            if (name.StartsWith(EnvironmentSettings.Prefix, StringComparison.OrdinalIgnoreCase) || substituted.Contains(name)) continue;

            // Match only the paths of values, not of sections. For example, ACTORQUORUM_NODE is not a misspelled setting: the node itself
            // passes it to the scripts that it runs on role changes.
            var key = UnknownKeyCheck.Paths.FirstOrDefault(path => KeyNames.GetKnown([Root, .. path.Split('.')]).Count == 0
                && KeyNames.AreSame(path.Replace('.', '_'), name[Root.Length..]));
            if (key is null) continue;
            var correctName = EnvironmentSettings.Prefix + key.Replace(".", "__", StringComparison.Ordinal).Replace('-', '_')
                .ToUpperInvariant();
            yield return $"the environment variable {name} has no effect: write {correctName}, with two underscores between the parts.";
        }
    }

    private static bool IsMisplaced(string key, HoconNode value) =>
        ReferenceConfiguration.Values.Fields.ContainsKey(key) && value is ObjectNode { Fields.Count: > 0 } section
        && section.Fields.Keys.All(KeyNames.GetKnown([Root, key]).Contains);

    private static IEnumerable<string> GetSubstitutions(HoconNode node) => node switch
    {
        SubstitutionNode substitution => [substitution.SourcePath.Elements[0]],
        ConcatenationNode joined => joined.Parts.SelectMany(GetSubstitutions),
        ArrayNode array => array.Items.SelectMany(GetSubstitutions),
        ObjectNode section => section.Fields.Values.SelectMany(assignments => assignments).SelectMany(a => GetSubstitutions(a.Value)),
        _ => [],
    };
}
