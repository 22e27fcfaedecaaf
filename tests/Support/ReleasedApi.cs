using System.Text.RegularExpressions;

namespace ActorQuorum.Tests.Support;

/// <summary>
/// The list of the last release's public API, for the tests that detect a removal. Each line is one item, and its first word is the item's
/// kind, as in <c>option aq get --prefix</c>. An item may be missing from the code only if the newest section of the changelog names it.
/// </summary>
/// <remarks>To record a new release, run those tests with <c>ACTORQUORUM_REWRITE_RELEASED_API=1</c>.</remarks>
internal static partial class ReleasedApi
{
    private static readonly string s_file = Path.Combine(Repository.Root, "tests", "Contracts", "released-api.txt");
    private static readonly Lock s_lock = new();

    public static string[] GetItems(params string[] kinds)
    {
        lock (s_lock) return [.. File.ReadLines(s_file).Where(item => kinds.Contains(GetKind(item)))];
    }

    /// <summary>Fails if a released item of these kinds is neither in <paramref name="current"/> nor named in the changelog.</summary>
    public static void ShouldBeKept(string[] kinds, IEnumerable<string> current)
    {
        string[] items = [.. current];
        if (Environment.GetEnvironmentVariable("ACTORQUORUM_REWRITE_RELEASED_API") == "1") Rewrite(kinds, items);
        var released = GetItems(kinds);
        released.Select(GetKind).Distinct().ShouldBe(kinds, ignoreOrder: true, $"{s_file} must have items of each kind.");

        var missing = released.Except(items).ToList();
        var names = FindUnannounced(missing, File.ReadAllText(Path.Combine(Repository.Root, "CHANGELOG.md")));
        Assert.True(
            names.Length == 0,
            "Released API is missing. Restore it, or give the upgrade step in the newest section of CHANGELOG.md, and name there: "
            + $"{string.Join(", ", names.Select(name => $"`{name}`"))}\n\n{string.Join('\n', missing)}\n");
    }

    /// <summary>
    /// Returns the names that the changelog still has to give in backticks. The name of a removed type, command or section of settings also
    /// covers its members, options or keys.
    /// </summary>
    public static string[] FindUnannounced(IEnumerable<string> missing, string changelog)
    {
        // A name can span a line break.
        var newest = Whitespace().Replace(changelog.Split("\n## ")[1], " ");
        string[] names = [.. missing.Select(GetName).Distinct()];
        return
        [
            .. names.Where(name => !newest.Contains($"`{name}`", StringComparison.Ordinal)
                && !names.Any(owner => name.StartsWith($"{owner}.", StringComparison.Ordinal)
                    || name.StartsWith($"{owner} ", StringComparison.Ordinal))),
        ];
    }

    private static string GetKind(string item) => item.Split(' ')[0];

    private static string GetName(string item) => item.Split(' ') switch
    {
        ["dotnet", ..] => GetDotnetName(item),
        ["command" or "option" or "argument" or "value", .. var words] => string.Join(
            ' ', words.TakeWhile(word => word != "=").Where(word => word is not ("VALUE" or "optional" or ['#', ..]))),
        ["route" or "fault" or "dependency", .., var name] => name,
        var words => words[1],
    };

    /// <summary>Returns <c>Type</c> or <c>Type.Member</c>. Only the line of a member has an arrow, which precedes its type.</summary>
    private static string GetDotnetName(string item)
    {
        var path = DotnetPath().Match(TypeArgumentsOrAccessor().Replace(item, "")).Groups["path"].Value.Split('.');
        return string.Join('.', path.TakeLast(item.Contains(" -> ", StringComparison.Ordinal) ? 2 : 1));
    }

    private static void Rewrite(string[] kinds, string[] current)
    {
        lock (s_lock)
        {
            var lines = File.ReadAllLines(s_file).Where(item => !kinds.Contains(GetKind(item))).Union(current);
            File.WriteAllText(s_file, string.Join('\n', lines.Order(StringComparer.Ordinal)) + "\n");
        }
    }

    [GeneratedRegex(@"^dotnet \S+ ~?([a-z]+ )*(?<path>[\w.]*\w)")]
    private static partial Regex DotnetPath();

    [GeneratedRegex(@"(?<=\w)<[\w, ]+>|[<>$]|\.(get|set|init)(?= ->)")]
    private static partial Regex TypeArgumentsOrAccessor();

    [GeneratedRegex(@"\s+")]
    private static partial Regex Whitespace();
}
