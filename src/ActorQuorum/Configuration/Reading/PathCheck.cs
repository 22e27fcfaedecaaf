using System.Text.RegularExpressions;
using ActorQuorum.Platform.LocalFiles;

namespace ActorQuorum.Configuration.Reading;

/// <summary>
/// Detects configured paths that are valid but almost certainly a mistake, such as an unexpanded <c>~</c> or <c>$HOME</c>. Without this
/// check, a node would silently create a directory with that literal name.
/// </summary>
internal static partial class PathCheck
{
    /// <summary>
    /// Returns the rest of an error message that starts with the key, or null if the path is fine. A path that exists is always accepted,
    /// because it may hold data.
    /// </summary>
    public static string? FindProblem(string path) => Explain(path) is { } problem && !Path.Exists(path) ? problem : null;

    private static string? Explain(string path) => path switch
    {
        // Check this first, because the other messages would print the private key.
        _ when path.Contains("-----BEGIN", StringComparison.Ordinal) => "must be the path of a file, not its content.",
        _ when path.Any(char.IsControl) =>
            $"contains a control character, because \\ starts an escape such as \\n or \\t: write \"{WithSlashes(path)}\".",
        ['"' or '\'' or '“' or '„' or '‘', .., '"' or '\'' or '”' or '“' or '’'] =>
            $"is {path}, and those quotes would be part of the name: "
            + "use straight double quotes in a file, and no quotes in an environment variable.",
        "~" or ['~', '/' or '\\', ..] => $"is \"{path}\", but only a shell expands ~: write the full path.",
        _ when EnvironmentVariable().IsMatch(path) =>
            $"is \"{path}\", but environment variables are not expanded in a string: write the full path, or in HOCON ${{HOME}}\"/data\".",
        _ when path != path.Trim() => $"is \"{path}\", which starts or ends with a space: remove the space.",
        _ when OperatingSystem.IsWindows() && WindowsNames.FindProblem(path) is { } problem => $"is \"{path}\", which {problem}.",
        _ => null,
    };

    /// <summary>
    /// Reconstructs the intended path. For example, the <c>\n</c> in <c>C:\node</c> was parsed as a newline, and becomes <c>/n</c>.
    /// </summary>
    private static string WithSlashes(string path) => string.Concat(path.Select(c => c switch
    {
        '\b' => "/b",
        '\f' => "/f",
        '\n' => "/n",
        '\r' => "/r",
        '\t' => "/t",
        _ => c == '\\' || char.IsControl(c) ? "/" : c.ToString(),
    }));

    /// <summary>Matches <c>${NAME}</c>, <c>$(NAME)</c>, a leading <c>$NAME</c>, and <c>%NAME%</c>.</summary>
    [GeneratedRegex(@"\$\{[^}]+\}|\$\([^)]+\)|\A\$[A-Za-z_]|%[A-Za-z_]{3,}%")]
    private static partial Regex EnvironmentVariable();
}
