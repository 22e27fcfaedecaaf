using System.Text.RegularExpressions;

namespace ActorQuorum.TestKit.Timelines;

/// <summary>
/// Renders the timeline of a simulation as text for the message of a failed test. It shows only the last lines and those around each fault.
/// </summary>
internal static partial class TimelineText
{
    private const int LastLines = 40;
    private const int LinesAroundFault = 10;
    private const int MaxLinesInLoop = 12;
    private const int MinCollapsedLines = 3;

    private static readonly TimeSpan s_maxBriefCall = TimeSpan.FromSeconds(1);

    public static string Render(Timeline timeline)
    {
        var lines = timeline.Entries.SelectMany(ToLines).OrderBy(line => line.At.Number).ToList();
        lines = CollapseRepeats(lines);
        List<string> shown = [];
        var next = 0;
        foreach (var index in SelectIndexesToShow(lines.ConvertAll(line => line.IsFault), LastLines, LinesAroundFault))
        {
            if (index > next) shown.Add(FormattableString.Invariant($"{"…",15}  {index - next} more"));
            shown.Add(Format(lines[index].At.Time, lines[index].Text));
            next = index + 1;
        }

        return string.Join('\n', shown);
    }

    public static string Format(TimeSpan time, string text) => FormattableString.Invariant($"{time.TotalMilliseconds,12:F3} ms  {text}");

    /// <summary>
    /// Returns, in order, the indexes of the last <paramref name="last"/> items and of the items within <paramref name="aroundFault"/>
    /// positions of a fault.
    /// </summary>
    public static IEnumerable<int> SelectIndexesToShow(List<bool> isFault, int last, int aroundFault)
    {
        var faults = Enumerable.Range(0, isFault.Count).Where(index => isFault[index]).ToList();
        return Enumerable.Range(0, isFault.Count)
            .Where(index => index >= isFault.Count - last || faults.Exists(fault => Math.Abs(fault - index) <= aroundFault));
    }

    /// <summary>Collapses each run of lines that only repeat recent lines, as a polling loop produces them, into a single line.</summary>
    private static List<Line> CollapseRepeats(List<Line> lines)
    {
        List<Line> kept = [];
        for (var next = 0; next < lines.Count;)
        {
            var recent = kept.TakeLast(MaxLinesInLoop).Select(GetPattern).ToHashSet();
            var end = next;
            while (end < lines.Count && !lines[end].IsFault && recent.Contains(GetPattern(lines[end]))) end++;
            if (end - next < MinCollapsedLines)
            {
                kept.Add(lines[next++]);
                continue;
            }

            var text = FormattableString.Invariant($"… {end - next} more lines like those above, the last at this time");
            kept.Add(new(lines[end - 1].At, text, IsFault: false));
            next = end;
        }

        return kept;
    }

    private static string GetPattern(Line line) => Counter().Replace(line.Text, "");

    [GeneratedRegex(@"\b(revision|token|term) \d+")]
    private static partial Regex Counter();

    private static IEnumerable<Line> ToLines(TimelineEntry entry)
    {
        var isFault = entry.Kind == TimelineEntryKind.Fault;
        var prefix = isFault ? $"FAULT {entry.Lane} " : $"{entry.Lane}: ";

        // An entry that ends quickly, with no other event in between, takes one line instead of two.
        var isBrief = entry.End?.Number == entry.Start.Number + 1 && entry.End?.Time - entry.Start.Time < s_maxBriefCall;
        if (!isFault && isBrief)
        {
            yield return new(entry.Start, prefix + entry.Summary, false);
            yield break;
        }

        yield return new(entry.Start, prefix + entry.Text, isFault);
        if (entry.End is { } end) yield return new(end, $"{entry.Lane}: … {entry.Summary}", isFault);
    }

    private sealed record Line(Moment At, string Text, bool IsFault);
}
