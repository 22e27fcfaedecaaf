using System.Text.RegularExpressions;

namespace ActorQuorum.LiveSettings;

/// <summary>Decides whether a setting that does not parse as a JSON object or array is a malformed document, or valid plain text.</summary>
internal static class MalformedJson
{
    /// <summary>
    /// Ordinary text can have brackets too, such as an IPv6 address or a template, so this looks for a quoted name with a colon, and for a
    /// list of JSON values.
    /// </summary>
    private static readonly Regex s_meantAsJson = new(
        """(?m:^[\s'"{\[\\]*"[^"\n]*"\s*:)|^['"\s]*[{\[]\s*(["'“]|-?\d+\s*,[^})]*$)""", RegexOptions.NonBacktracking);

    private static readonly Regex s_unquotedObject = new(
        """^['"\s]*\{\s*[A-Za-z_][\w.]*\s*(:\s|:[{\[]|:(-?\d|true|false|[^{}]*,\w+:)[^{}]*\}?['"\s]*$)""", RegexOptions.NonBacktracking);

    private static readonly Regex s_jsonValue = new(@":\s*(-?\d|true|false|[{\[])", RegexOptions.NonBacktracking);

    /// <summary>Matches one word in brackets, such as <c>[::1]</c> or <c>{0:N2}</c>.</summary>
    private static readonly Regex s_enclosedWord = new("""^\s*[{\[]+[^\s,"{}\[\]]+[}\]]+\s*$""", RegexOptions.NonBacktracking);

    private static readonly Regex s_comment = new(@"//.*|/\*(?s:.*?)\*/", RegexOptions.NonBacktracking);

    /// <summary>Matches text that continues after its first bracket has closed, such as <c>{Level} {Message}</c>.</summary>
    private static readonly Regex s_template = new("""^[{\[]+[^{}\[\]"]+[}\]]+[^,}\]]""", RegexOptions.NonBacktracking);

    /// <summary>Whether the text is malformed for a replica that knows no earlier document of the key.</summary>
    /// <param name="text">The key's value.</param>
    /// <param name="isOverwritten">Whether the key has had another value. Only then can <c>{Discount: 20}</c> hide a document.</param>
    public static bool IsMatch(string text, bool isOverwritten) =>
        s_meantAsJson.IsMatch(text) || (isOverwritten && IsUnquotedObject(text) && s_jsonValue.IsMatch(text));

    /// <summary>Whether the text is like <c>{user: name}</c>, which can be YAML, or JSON whose quotes a shell has removed.</summary>
    public static bool IsUnquotedObject(string text) => s_unquotedObject.IsMatch(text);

    /// <summary>
    /// Like <see cref="IsMatch"/>, for text that replaces a document. Such text is also malformed if it has lost a bracket, or if the
    /// document's brackets still enclose several words, as in <c>[eve,bob]</c>.
    /// </summary>
    public static bool IsFailedEdit(string text, bool wasArray)
    {
        if (IsMatch(text, isOverwritten: true)) return true;
        if (s_enclosedWord.IsMatch(text) && IsBalanced(text)) return false;
        return IsUnquotedObject(text) || IsBroken(text.Trim()) || IsBroken(s_comment.Replace(text, "").Trim());

        bool IsBroken(string value) =>
            (value is ['{' or '[' or '/' or '*', ..] or [.., '}' or ']'] && value.Any("{}[]".Contains) && !IsBalanced(value))
            || ((wasArray ? value is ['[', .., ']'] : value is ['{', .., '}']) && (value.Contains('"') || !s_template.IsMatch(value)));
    }

    private static bool IsBalanced(string text) => text.Count("{[(".Contains) == text.Count("}])".Contains);
}
