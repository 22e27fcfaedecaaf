using System.Globalization;

namespace ActorQuorum.Configuration.Hocon;

/// <summary>
/// Splits HOCON (or JSON) text into tokens for <see cref="HoconParser"/>. It skips comments, and tracks line numbers for error messages.
/// </summary>
internal sealed class HoconLexer(string text, string file)
{
    private const string Forbidden = "$\"{}[]:=,+#`^?!@*&\\";

    private const string PathAdvice = "In a Windows path, write / or \\\\ for each \\, as in \"C:/data/n1\"";

    private int _index;
    private int _line = 1;

    /// <summary>The position in the text of the token that was returned last.</summary>
    public int TokenStart { get; private set; }

    public HoconToken Next()
    {
        var start = _index;
        SkipWhitespace();
        var leading = start == _index ? "" : text[start.._index];
        while (SkipBlockComment()) SkipWhitespace();
        SkipComment();
        TokenStart = _index;
        if (_index >= text.Length) return new(TokenKind.End, "", leading, _line);

        var line = _line;
        return text[_index] switch
        {
            '\n' => ReadNewline(leading),
            ',' => ReadSymbol(TokenKind.Comma, 1, leading),
            ':' or '=' => ReadSymbol(TokenKind.Assign, 1, leading),
            '+' when StartsWith("+=") => ReadSymbol(TokenKind.Append, 2, leading),
            '{' => ReadSymbol(TokenKind.OpenBrace, 1, leading),
            '}' => ReadSymbol(TokenKind.CloseBrace, 1, leading),
            '[' => ReadSymbol(TokenKind.OpenBracket, 1, leading),
            ']' => ReadSymbol(TokenKind.CloseBracket, 1, leading),
            '$' when StartsWith("${?") => ReadSymbol(TokenKind.OpenOptionalSubstitution, 3, leading),
            '$' when StartsWith("${") => ReadSymbol(TokenKind.OpenSubstitution, 2, leading),
            '"' => new(TokenKind.Quoted, ReadString(), leading, line),
            _ => new(TokenKind.Unquoted, ReadUnquoted(), leading, line),
        };
    }

    private HoconToken ReadNewline(string leading)
    {
        _index++;
        return new(TokenKind.Newline, "\n", leading, _line++);
    }

    private HoconToken ReadSymbol(TokenKind kind, int length, string leading)
    {
        var symbol = text.Substring(_index, length);
        _index += length;
        return new(kind, symbol, leading, _line);
    }

    private void SkipWhitespace()
    {
        while (_index < text.Length && text[_index] != '\n' && IsWhitespace(text[_index])) _index++;
    }

    private void SkipComment()
    {
        if (!StartsWith("#") && !StartsWith("//")) return;
        var end = text.IndexOf('\n', _index);
        _index = end < 0 ? text.Length : end;
    }

    // HOCON has no block comments, but appsettings.json does.
    private bool SkipBlockComment()
    {
        if (!StartsWith("/*")) return false;
        var end = text.IndexOf("*/", _index + 2, StringComparison.Ordinal);
        if (end < 0) throw Error("the comment that starts with /* is not closed: add */ at its end.");
        _line += text.AsSpan(_index, end - _index).Count('\n');
        _index = end + 2;
        return true;
    }

    private string ReadUnquoted()
    {
        var start = _index;
        while (_index < text.Length && !IsWhitespace(text[_index]) && !StartsWith("//")
            && (!Forbidden.Contains(text[_index]) || IsExponentSign(start)))
        {
            _index++;
        }

        if (_index > start) return text[start.._index];
        var advice = text[_index] == '\\' ? $" {PathAdvice}." : "";
        throw Error($"'{text[_index]}' is not allowed here: put the text in \"quotes\" if it is part of a string.{advice}");
    }

    // Whether a '+' belongs to a number such as 1e+5. Everywhere else it is a reserved character.
    private bool IsExponentSign(int start) =>
        text[_index] == '+' && _index - start >= 2 && text[_index - 1] is 'e' or 'E'
        && (char.IsAsciiDigit(text[start]) || text[start] == '-')
        && _index + 1 < text.Length && char.IsAsciiDigit(text[_index + 1]);

    private string ReadString() => StartsWith("\"\"\"") ? ReadTripleQuoted() : ReadQuoted();

    private string ReadTripleQuoted()
    {
        var startLine = _line;
        var start = _index + 3;
        var end = text.IndexOf("\"\"\"", start, StringComparison.Ordinal);
        if (end < 0)
            throw new ConfigurationException(file, startLine, "the string that starts with \"\"\" is not closed: add \"\"\" at its end.");

        // In a run of more than three quotes, the last three close the string and the rest are content.
        while (end + 3 < text.Length && text[end + 3] == '"') end++;
        _index = end + 3;
        var content = text[start..end];
        _line += content.AsSpan().Count('\n');
        return content;
    }

    private string ReadQuoted()
    {
        _index++;
        var content = new System.Text.StringBuilder();
        while (true)
        {
            if (_index >= text.Length || text[_index] == '\n')
                throw Error(
                    "the string is not closed before the end of the line: add the closing '\"', or use \"\"\" for a multi-line string."
                    + (content.ToString().Contains('"', StringComparison.Ordinal) ? $" {PathAdvice}." : ""));
            var c = text[_index++];
            if (c == '"') return content.ToString();
            if (c == '\\') content.Append(ReadEscape());
            else if (c < ' ')
                throw Error($"a control character (U+{(int)c:X4}) is not allowed in a quoted string: write it as \\u{(int)c:X4}.");
            else content.Append(c);
        }
    }

    private char ReadEscape()
    {
        var c = _index < text.Length ? text[_index++] : '\n';
        return c switch
        {
            '"' or '\\' or '/' => c,
            'b' => '\b',
            'f' => '\f',
            'n' => '\n',
            'r' => '\r',
            't' => '\t',
            'u' => ReadUnicodeEscape(),
            _ => throw Error($"unknown escape after '\\'. {PathAdvice}. The escapes are \\\" \\\\ \\/ \\b \\f \\n \\r \\t \\uXXXX."),
        };
    }

    private char ReadUnicodeEscape()
    {
        if (_index + 4 > text.Length
            || !ushort.TryParse(text.AsSpan(_index, 4), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var code))
            throw Error($"\\u needs four hexadecimal digits, as in \\u00e9. {PathAdvice}.");
        _index += 4;
        return (char)code;
    }

    private bool StartsWith(string symbol) => string.CompareOrdinal(text, _index, symbol, 0, symbol.Length) == 0;

    // Whether a character is whitespace in the HOCON specification: Unicode spaces, the byte order mark and the C0 separators.
    private static bool IsWhitespace(char c) => char.IsWhiteSpace(c) || c is '\uFEFF' or (>= '\u001C' and <= '\u001F');

    private ConfigurationException Error(string problem) => new(file, _line, problem);
}
