using System.Globalization;

namespace ActorQuorum.Platform.Files;

/// <summary>The name of a log segment or a snapshot: a positive number, padded so that names sort by it, and a suffix.</summary>
internal static class NumberedFileName
{
    private const int Digits = 16;

    public static string Format(long number, string suffix) => number.ToString("D16", CultureInfo.InvariantCulture) + suffix;

    /// <summary>Returns the number, or null for a name of another form.</summary>
    public static long? Parse(string name, string suffix) =>
        name.Length == Digits + suffix.Length && name.EndsWith(suffix, StringComparison.Ordinal)
        && long.TryParse(name.AsSpan(0, Digits), NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number > 0
            ? number
            : null;
}
