using System.Text.RegularExpressions;

namespace ActorQuorum.Docs.Tests;

/// <summary>Describes the keys of <c>reference.conf</c> in Markdown. Of a comment, it keeps the first sentence and the values.</summary>
internal static partial class SettingReference
{
    public static IEnumerable<string> Write()
    {
        yield return "| key | default | meaning |\n| --- | --- | --- |";
        List<string> sections = [];
        var comment = "";
        foreach (var text in File.ReadLines(Path.Combine(Repository.Root, "src", "ActorQuorum", "Configuration", "reference.conf")))
        {
            var line = text.Trim();
            if (line.StartsWith('#'))
            {
                comment += line[1..];
                continue;
            }

            if (Setting().Match(line) is { Success: true } setting)
            {
                var key = string.Join('.', sections.Skip(1).Append(setting.Groups["key"].Value));
                yield return $"| `{key}` | `{setting.Groups["value"].Value}` | {Summarize(comment)} |";
            }
            else if (line.EndsWith('{'))
            {
                sections.Add(line[..^1].Trim());
            }
            else if (line == "}")
            {
                sections.RemoveAt(sections.Count - 1);
            }

            comment = "";
        }
    }

    private static string Summarize(string comment) => string.Join(
        ' ', SentenceEnd().Split(PageName().Replace(comment.Trim(), "")).Where((sentence, i) => i == 0 || Values().IsMatch(sentence)));

    [GeneratedRegex(@"^(?<key>[\w.-]+) (= (?<value>.+)|(?<value>\{\}))$")]
    private static partial Regex Setting();

    [GeneratedRegex(@" \(docs/[^)]*\)")]
    private static partial Regex PageName();

    [GeneratedRegex(@"(?<=\.) ")]
    private static partial Regex SentenceEnd();

    // A range, or the meaning of one value: "From 1s to 1m.", "null or off: never."
    [GeneratedRegex(@"^(From \d|[\w-]+( or \w+)?: )")]
    private static partial Regex Values();
}
