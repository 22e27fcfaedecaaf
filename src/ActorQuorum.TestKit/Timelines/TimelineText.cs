namespace ActorQuorum.TestKit.Timelines;

/// <summary>Prints the end of a timeline, and what has happened around each fault.</summary>
internal static class TimelineText
{
    private const int LastLines = 40;
    private const int LinesAroundFault = 10;

    public static string Render(Timeline timeline)
    {
        var lines = timeline.Entries.SelectMany(ToLines).OrderBy(line => line.At.Number).ToList();
        List<string> shown = [];
        var next = 0;
        foreach (var index in Select(lines.ConvertAll(line => line.IsFault), LastLines, LinesAroundFault))
        {
            if (index > next) shown.Add(FormattableString.Invariant($"{"…",15}  {index - next} more"));
            shown.Add(Format(lines[index].At.Time, lines[index].Text));
            next = index + 1;
        }

        return string.Join('\n', shown);
    }

    public static string Format(TimeSpan time, string text) => FormattableString.Invariant($"{time.TotalMilliseconds,12:F3} ms  {text}");

    /// <summary>Returns the last positions of a list, and those near a fault, in order.</summary>
    public static IEnumerable<int> Select(List<bool> isFault, int last, int aroundFault)
    {
        var faults = Enumerable.Range(0, isFault.Count).Where(index => isFault[index]).ToList();
        return Enumerable.Range(0, isFault.Count)
            .Where(index => index >= isFault.Count - last || faults.Exists(fault => Math.Abs(fault - index) <= aroundFault));
    }

    private static IEnumerable<(Moment At, string Text, bool IsFault)> ToLines(TimelineEntry entry)
    {
        var isFault = entry.Kind == StoryKind.Fault;
        var lead = isFault ? $"FAULT {entry.Lane} " : $"{entry.Lane}: ";
        if (!isFault && entry.End?.Number == entry.Start.Number + 1)
        {
            yield return (entry.Start, lead + entry.Summary, false);
            yield break;
        }

        yield return (entry.Start, lead + entry.Text, isFault);
        if (entry.End is { } end) yield return (end, $"{entry.Lane}: … {entry.Summary}", isFault);
    }
}
