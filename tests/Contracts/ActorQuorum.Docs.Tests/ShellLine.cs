using System.Text;

namespace ActorQuorum.Docs.Tests;

/// <summary>Splits a shell line into commands. Supports quotes, comments, pipes and <c>&amp;&amp;</c>.</summary>
internal static class ShellLine
{
    /// <summary>Returns the words of each command.</summary>
    public static IEnumerable<string[]> Commands(string line)
    {
        List<string> words = [];
        var word = new StringBuilder();
        var hasWord = false;
        char? quote = null;
        foreach (var c in line + "\n")
        {
            if (quote is not null)
            {
                if (c == quote) quote = null;
                else word.Append(c);
            }
            else if (c is '"' or '\'')
            {
                (quote, hasWord) = (c, true);
            }
            else if (char.IsWhiteSpace(c) || c is '|' or '&' or ';' or '<' or '>' or '(' or ')' || (c == '#' && !hasWord))
            {
                if (hasWord) words.Add(word.ToString());
                word.Clear();
                hasWord = false;
                if (!char.IsWhiteSpace(c) || c == '\n')
                {
                    if (words.Count > 0) yield return [.. words];
                    words.Clear();
                }

                if (c == '#') yield break;
            }
            else
            {
                word.Append(c);
                hasWord = true;
            }
        }
    }
}
