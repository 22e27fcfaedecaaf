using System.Globalization;
using System.Text;

namespace ActorQuorum.Cli.Transactions;

/// <summary>Splits a line into words like a shell. Double quotes allow C-style escapes, and single quotes are literal.</summary>
internal static class ShellWords
{
    /// <exception cref="FormatException">A quote is not closed, or an escape is invalid.</exception>
    public static List<string> Split(string line)
    {
        var words = new List<string>();
        var word = new StringBuilder();
        var isInWord = false;
        for (var at = 0; at < line.Length; at++)
        {
            var c = line[at];
            if (char.IsWhiteSpace(c))
            {
                if (isInWord) words.Add(word.ToString());
                word.Clear();
                isInWord = false;
                continue;
            }

            isInWord = true;
            if (c is '"' or '\'') at = ReadQuoted(line, at, word);
            else word.Append(c);
        }

        if (isInWord) words.Add(word.ToString());
        return words;
    }

    /// <summary>Reads a quoted text that begins at <paramref name="start"/>. Returns the position of its closing quote.</summary>
    public static int ReadQuoted(string line, int start, StringBuilder into)
    {
        var quote = line[start];
        for (var at = start + 1; at < line.Length; at++)
        {
            if (line[at] == quote) return at;
            if (line[at] == '\\' && quote == '"') at = ReadEscape(line, at, into);
            else into.Append(line[at]);
        }

        throw new FormatException($"the quote {quote} is not closed");
    }

    private static int ReadEscape(string line, int backslash, StringBuilder into)
    {
        var letter = backslash + 1 < line.Length ? line[backslash + 1] : ' ';
        var digits = letter switch { 'x' => 2, 'u' => 4, _ => 0 };
        if (digits == 0)
        {
            into.Append(letter switch
            {
                'n' => '\n',
                't' => '\t',
                'r' => '\r',
                '"' or '\\' => letter,
                _ => throw new FormatException($"\\{letter} is not a valid escape: use \\n \\t \\r \\\" \\\\ \\xNN or \\uNNNN"),
            });
            return backslash + 1;
        }

        if (backslash + 2 + digits > line.Length
            || !int.TryParse(line.AsSpan(backslash + 2, digits), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var code)
            || (letter == 'x' && code > 0x7f))
        {
            throw new FormatException(
                $"\\{letter} takes {digits} hexadecimal digits{(letter == 'x' ? ", 7f at most: keys and values are text here" : "")}");
        }

        into.Append((char)code);
        return backslash + 1 + digits;
    }
}
