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

    /// <summary>Whether the text is a malformed document. Use this if no earlier valid document is known for the key.</summary>
    /// <param name="text">The key's value.</param>
    /// <param name="isOverwritten">
    /// Whether the key has had another value before. An unquoted object such as <c>{Discount: 20}</c> counts as malformed only in that
    /// case, because it may have replaced a valid document.
    /// </param>
    public static bool IsMalformed(string text, bool isOverwritten) =>
        s_meantAsJson.IsMatch(text) || (isOverwritten && IsUnquotedObject(text) && s_jsonValue.IsMatch(text));

    /// <summary>Whether the text is like <c>{user: name}</c>, which can be YAML, or JSON whose quotes a shell has removed.</summary>
    public static bool IsUnquotedObject(string text) => s_unquotedObject.IsMatch(text);

    /// <summary>
    /// Whether text that replaces a valid document is a failed edit of it. In addition to the cases of <see cref="IsMalformed"/>, that is
    /// so if a bracket is missing, or if the document's outer brackets still enclose several words, as in <c>[eve,bob]</c>.
    /// </summary>
    public static bool IsFailedEdit(string text, bool wasArray)
    {
        if (IsMalformed(text, isOverwritten: true)) return true;
        if (s_enclosedWord.IsMatch(text) && IsBalanced(text)) return false;
        return IsUnquotedObject(text) || IsBroken(text.Trim()) || IsBroken(s_comment.Replace(text, "").Trim());

        // The first line matches text that starts or ends like JSON but has unbalanced brackets. The second line matches text that has the
        // previous document's outer brackets, unless it is a template without quotes.
        bool IsBroken(string value) =>
            (value is ['{' or '[' or '/' or '*', ..] or [.., '}' or ']'] && value.Any("{}[]".Contains) && !IsBalanced(value))
            || ((wasArray ? value is ['[', .., ']'] : value is ['{', .., '}']) && (value.Contains('"') || !s_template.IsMatch(value)));
    }

    private static bool IsBalanced(string text) => text.Count("{[(".Contains) == text.Count("}])".Contains);
}
