using ActorQuorum.Configuration.Hocon;

namespace ActorQuorum.Configuration.Reading;

/// <summary>
/// Rejects configuration keys that are not in <c>reference.conf</c>, because a misspelled setting would otherwise silently keep its
/// default.
/// </summary>
internal static class UnknownKeyCheck
{
    public const string Members = "cluster.members";

    public static IReadOnlyList<string> MemberKeys { get; } = ["peer", "client", "name"];

    /// <summary>The paths of all sections and keys.</summary>
    public static IEnumerable<string> Paths => GetPaths("", ReferenceConfiguration.Values);

    public static void Check(HoconObject values) => Check("", values, ReferenceConfiguration.Values);

    private static void Check(string path, HoconObject values, HoconObject reference)
    {
        foreach (var (key, field) in values.Fields)
        {
            var full = Join(path, key);
            if (!reference.Fields.TryGetValue(key, out var known))
                throw field.KeyOrigin.Error(FormatError(full, path, reference.Fields.Keys, [.. Paths]));
            if (field.Value is not HoconObject inner) continue;
            if (full == Members) CheckMembers(inner);
            else if (known.Value is HoconObject innerReference) Check(full, inner, innerReference);
        }
    }

    private static void CheckMembers(HoconObject members)
    {
        foreach (var (name, member) in members.Fields)
        {
            if (member.Value is not HoconObject fields) continue;
            var path = Join(Members, name);
            foreach (var (key, field) in fields.Fields)
            {
                if (MemberKeys.Contains(key)) continue;
                throw field.KeyOrigin.Error(FormatError(Join(path, key), path, MemberKeys, [.. MemberKeys.Select(k => Join(path, k))]));
            }
        }
    }

    private static string FormatError(string full, string path, IEnumerable<string> siblings, IReadOnlyList<string> known)
    {
        var section = path.Length == 0 ? ReferenceConfiguration.RootKey : path;
        return Spelling.Nearest(full, known) is { } nearest
            ? $"unknown key '{full}'; did you mean '{nearest}'?"
            : $"unknown key '{full}'; the keys of {section} are {string.Join(", ", siblings)}.";
    }

    private static IEnumerable<string> GetPaths(string path, HoconObject reference) => reference.Fields.SelectMany(f =>
        f.Value.Value is HoconObject inner ? GetPaths(Join(path, f.Key), inner).Prepend(Join(path, f.Key)) : [Join(path, f.Key)]);

    private static string Join(string path, string key) => path.Length == 0 ? key : $"{path}.{key}";
}
