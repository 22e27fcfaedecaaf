using System.Text.RegularExpressions;

namespace ActorQuorum.LiveSettings;

/// <summary>Decides whether a setting that does not parse as a JSON object or array is a malformed document, or valid plain text.</summary>
internal static class MalformedJson
{
    /// <summary>
    /// Ordinary text can have brackets too, such as an IPv6 address or a template, so this looks for a quoted name with a colon, for a
    /// list of JSON values, and for an object whose quotes a shell has removed.
    /// </summary>
    private static readonly Regex s_meantAsJson = new(
        """(?m:^[\s'"{\[\\]*"[^"\n]*"\s*:)|^['"\s]*[{\[]\s*(["'“]|-?\d+\s*,[^})]*$)"""
        + """|^['"\s]*\{\s*[A-Za-z_][\w.]*\s*(:\s|:[{\[]|:(-?\d|true|false|[^{}]*,\w+:)[^{}]*\}?['"\s]*$)""",
        RegexOptions.NonBacktracking);

    private static readonly Regex s_comment = new(@"//.*|/\*(?s:.*?)\*/", RegexOptions.NonBacktracking);

    /// <summary>Matches text that continues after its first bracket has closed, such as <c>{Level} {Message}</c>.</summary>
    private static readonly Regex s_template = new("""^[{\[]+[^{}\[\]"]+[}\]]+[^,}\]]""", RegexOptions.NonBacktracking);

    public static bool IsMatch(string text) => s_meantAsJson.IsMatch(text);

    /// <summary>
    /// Like <see cref="IsMatch"/>, for text that replaces a document. Such text is also malformed if it has lost a bracket, or if the
    /// document's brackets still enclose it, as in <c>[eve,bob]</c>.
    /// </summary>
    public static bool IsFailedEdit(string text, bool wasArray)
    {
        var body = s_comment.Replace(text, "").Trim();
        return IsMatch(text) || IsBroken(text.Trim()) || IsBroken(body);

        bool IsBroken(string value) =>
            (value is ['{' or '[' or '/' or '*', ..] or [.., '}' or ']'] && value.Count("{[(".Contains) != value.Count("}])".Contains))
            || ((wasArray ? value is ['[', .., ']'] : value is ['{', .., '}']) && (value.Contains('"') || !s_template.IsMatch(value)));
    }
}
