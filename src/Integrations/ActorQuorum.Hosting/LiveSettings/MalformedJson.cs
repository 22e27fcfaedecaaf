using System.Text.RegularExpressions;

namespace ActorQuorum.LiveSettings;

/// <summary>
/// Guesses whether a stored setting that does not parse as a JSON object or array is a document with a typo, or ordinary text such as
/// <c>[::1]</c> or <c>{Level} {Message}</c>. <see cref="SettingNames"/> reports a malformed document and keeps its previous values, whereas
/// text replaces them.
/// </summary>
internal static class MalformedJson
{
    /// <summary>
    /// Matches text that was meant as JSON: a quoted name with a colon, as in <c>"a": 1</c>, or a bracket followed by a quote or a list of
    /// numbers, as in <c>[1, 2</c>. Brackets alone prove nothing, because IPv6 addresses and templates have them too.
    /// </summary>
    private static readonly Regex s_meantAsJson = new(
        """(?m:^[\s'"{\[\\]*"[^"\n]*"\s*:)|^['"\s]*[{\[]\s*(["'“]|-?\d+\s*,[^})]*$)""", RegexOptions.NonBacktracking);

    /// <summary>Matches an object without quotes around its first name, such as <c>{user: name}</c> or <c>{port:80}</c>.</summary>
    private static readonly Regex s_unquotedObject = new(
        """^['"\s]*\{\s*[A-Za-z_][\w.]*\s*(:\s|:[{\[]|:(-?\d|true|false|[^{}]*,\w+:)[^{}]*\}?['"\s]*$)""", RegexOptions.NonBacktracking);

    /// <summary>Matches a colon followed by a number, a boolean, an object or an array.</summary>
    private static readonly Regex s_jsonValue = new(@":\s*(-?\d|true|false|[{\[])", RegexOptions.NonBacktracking);

    /// <summary>Matches one word in brackets, such as <c>[::1]</c> or <c>{0:N2}</c>.</summary>
    private static readonly Regex s_enclosedWord = new("""^\s*[{\[]+[^\s,"{}\[\]]+[}\]]+\s*$""", RegexOptions.NonBacktracking);

    private static readonly Regex s_comment = new(@"//.*|/\*(?s:.*?)\*/", RegexOptions.NonBacktracking);

    /// <summary>Matches text that continues after its first bracket has closed, such as <c>{Level} {Message}</c>.</summary>
    private static readonly Regex s_template = new("""^[{\[]+[^{}\[\]"]+[}\]]+[^,}\]]""", RegexOptions.NonBacktracking);

    /// <summary>Whether the text is a malformed document, when this process has seen no earlier document in the key.</summary>
    /// <param name="text">The key's value.</param>
    /// <param name="isOverwritten">
    /// Whether the key has had another value. Only then does <c>{Discount: 20}</c> count as malformed, because it may have replaced a valid
    /// document.
    /// </param>
    public static bool IsMalformed(string text, bool isOverwritten) =>
        s_meantAsJson.IsMatch(text) || (isOverwritten && IsUnquotedObject(text) && s_jsonValue.IsMatch(text));

    /// <summary>Whether the text is like <c>{user: name}</c>, which can be YAML, or JSON whose quotes a shell has removed.</summary>
    public static bool IsUnquotedObject(string text) => s_unquotedObject.IsMatch(text);

    /// <summary>
    /// Like <see cref="IsMalformed"/>, for text that replaces a document. Such text is also malformed if it has lost a bracket, or if the
    /// document's brackets still enclose several words, as in <c>[eve,bob]</c>.
    /// </summary>
    public static bool IsFailedEdit(string text, bool wasArray)
    {
        if (IsMalformed(text, isOverwritten: true)) return true;
        if (s_enclosedWord.IsMatch(text) && IsBalanced(text)) return false;
        return IsUnquotedObject(text) || IsBroken(text.Trim()) || IsBroken(s_comment.Replace(text, "").Trim());

        // Broken text has unbalanced brackets, or keeps the previous document's outer brackets without being a template.
        bool IsBroken(string value) =>
            (value is ['{' or '[' or '/' or '*', ..] or [.., '}' or ']'] && value.Any("{}[]".Contains) && !IsBalanced(value))
            || ((wasArray ? value is ['[', .., ']'] : value is ['{', .., '}']) && (value.Contains('"') || !s_template.IsMatch(value)));
    }

    private static bool IsBalanced(string text) => text.Count("{[(".Contains) == text.Count("}])".Contains);
}
