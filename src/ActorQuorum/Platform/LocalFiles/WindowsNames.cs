using System.Text.RegularExpressions;

namespace ActorQuorum.Platform.LocalFiles;

/// <summary>
/// Validates a user-supplied path for Windows, which rejects some characters and treats names such as CON and NUL as devices.
/// </summary>
internal static partial class WindowsNames
{
    private const string Extended = @"\\?\";

    /// <summary>Returns the problem and its remedy, as a clause that can follow the path. Returns null for a usable path.</summary>
    public static string? FindProblem(string path)
    {
        var isExtended = path.StartsWith(Extended, StringComparison.Ordinal);
        var rest = isExtended ? path[Extended.Length..] : path;
        if (rest.StartsWith(@"\\.\", StringComparison.Ordinal)) rest = rest[4..];
        if (rest is [_, ':', ..]) rest = rest[2..];
        if (rest.EndsWith('"')) return "ends with a quote: remove the backslash before the closing quote";
        if (isExtended && rest.Contains('/', StringComparison.Ordinal)) return $"has a slash after {Extended}: use backslashes";
        if (rest.IndexOfAny(['<', '>', ':', '"', '|', '?', '*']) is >= 0 and var at)
            return $"contains {rest[at]}, which Windows does not allow in a name: choose another name";
        var device = isExtended ? null : rest.Split('/', '\\').FirstOrDefault(Device().IsMatch);
        return device is null ? null : $"contains {device}, which is the name of a device on Windows: choose another name";
    }

    [GeneratedRegex(@"\A(CON|PRN|AUX|NUL|COM[1-9]|LPT[1-9]) *(\.|\z)", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Device();
}
