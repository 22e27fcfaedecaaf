using System.Text.RegularExpressions;

namespace ActorQuorum.Configuration.Hocon;

/// <summary>
/// Gives <see cref="HoconParser"/> a helpful error for the most common HOCON mistake: an unquoted address, path or time such as
/// <c>127.0.0.1:7101</c>, in which HOCON reads the colon as a key separator.
/// </summary>
internal static partial class MissingQuotes
{
    private const int MaxLength = 300;

    /// <summary>Returns advice if the text starts with an unquoted value that contains a colon, or else null.</summary>
    /// <param name="text">The rest of the file.</param>
    /// <param name="key">The key that the value belongs to, or null for an element of an array.</param>
    public static string? Explain(ReadOnlySpan<char> text, HoconPath? key)
    {
        if (Value().Match(text[..Math.Min(text.Length, MaxLength)].ToString()) is not { Success: true } match) return null;
        var value = key is not null && Secrets.IsSecret(key.Elements[^1]) ? "…" : match.Value.Replace('\\', '/');

        // A substitution such as ${name} must stay outside the quotes.
        var quoted = value.EndsWith('$') && text[match.Length..].StartsWith('{') ? $"\"{value[..^1]}\"${{…}}" : $"\"{value}\"";
        return $"a value that contains ':' needs quotes: write {(key is null ? "" : $"{key} = ")}{quoted}.";
    }

    /// <summary>
    /// Matches unquoted text with a colon in it. The text on either side of the colon can be an IPv6 address in brackets.
    /// </summary>
    [GeneratedRegex(@"\A(\[[0-9a-fA-F:.]*:[0-9a-fA-F:.]*\]|[^\s""{}\[\],:=#$]*):(\[[0-9a-fA-F:.]+\]|[^\s""{}\[\],#])*")]
    private static partial Regex Value();
}
