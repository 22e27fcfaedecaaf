using System.Text;
using ActorQuorum.TestKit.Linearizability;
using ActorQuorum.TestKit.Linearizability.Reporting;
using static ActorQuorum.TestKit.Linearizability.Reporting.HistoryPicture;

namespace ActorQuorum.TestKit.Timelines;

/// <summary>
/// Renders the timeline of a failed fault search as one HTML page without scripts or external files, with one lane per node or application.
/// It reuses the diagram of the linearizability checker.
/// </summary>
internal static class TimelinePage
{
    private const int LastEntries = 400;
    private const int EntriesAroundFault = 50;

    /// <summary>The number of horizontal positions per event, so that even a short call has space for its text.</summary>
    private const int PositionsPerEvent = 2;

    private const string Style = """
        .lanes { display: flex; align-items: flex-start; }
        .lanes > svg { flex: none; margin-top: calc(.6em + 1px); }
        .lanes .scroll { direction: ltr; }
        .note { fill: var(--paper); stroke: var(--rule); }
        .lock { stroke: var(--line); stroke-width: 2; }
        .fault { fill: var(--bad); stroke: #d0312d; }
        a { color: inherit; }
        pre { white-space: pre-wrap; overflow-wrap: anywhere; }

        """;

    /// <summary>Returns the page as HTML.</summary>
    /// <param name="title">The heading.</param>
    /// <param name="failure">What went wrong.</param>
    /// <param name="names">The nodes and programs, in the order of their lanes.</param>
    /// <param name="timeline">The timeline, which must have at least one entry.</param>
    public static string Render(string title, string failure, IEnumerable<string> names, Timeline timeline)
    {
        var all = timeline.Entries;
        var entries = TimelineText.SelectIndexesToShow(
            [.. all.Select(entry => entry.Kind == TimelineEntryKind.Fault)], LastEntries, EntriesAroundFault)
            .Select(index => all[index]).ToList();
        var page = HtmlReport.Begin(title, Style);
        Write(page, $"<h1>{Escape(title)}</h1>\n<pre>{Escape(failure)}</pre>\n<ol>");
        foreach (var (index, fault) in entries.Index().Where(entry => entry.Item.Kind == TimelineEntryKind.Fault))
            Write(page, $"<li><a href='#e{index}'>{Escape($"{fault.Lane} {fault.Text}")}</a></li>");
        page.Append("</ol>\n<p>Red: a fault. Blue: a call. Orange edge: a lock. Dashed: not ended. The axis shows events, not time.");
        if (entries.Count < all.Count) Write(page, $" {all.Count - entries.Count} entries far from the faults and the end are left out.");
        page.Append("</p>\n");
        Draw(page, [.. names.Union(entries.Select(entry => entry.Lane))], entries);
        page.Append("<table><tr><th>from (s)</th><th>to (s)</th><th>who</th><th>what</th></tr>\n");
        foreach (var entry in entries)
        {
            Write(
                page, $"<tr{(entry.Kind == TimelineEntryKind.Fault ? " class='stuck'" : "")}><td>{entry.Start.Time.TotalSeconds:F3}</td>");
            Write(page, $"<td>{entry.End?.Time.TotalSeconds:F3}</td><td>{Escape(entry.Lane)}</td><td>{Escape(entry.Summary)}</td></tr>\n");
        }

        return page.Append("</table></body></html>\n").ToString();
    }

    private static void Draw(StringBuilder page, List<string> lanes, List<TimelineEntry> entries)
    {
        var moments = entries.SelectMany(entry => new[] { entry.Start.Number, entry.End?.Number }).OfType<int>().Order().ToList();
        var bars = entries.Select((entry, index) => new ShownOperation(
            index, lanes.IndexOf(entry.Lane), entry.Summary, 0, 0, Place(entry.Start), entry.End is { } end ? Place(end) + 1 : null))
            .ToList();
        var layout = new PictureLayout(bars, Enumerable.Range(0, lanes.Count));

        // The column of names is about 7 pixels wide per character, plus a margin.
        Write(page, $"<div class='lanes'><svg class='names' width='{12 + (7 * lanes.Max(lane => lane.Length))}' height='{layout.Height}'>");
        DrawRows(page, layout, lane => lanes[lane]);
        Write(page, $"</svg><div class='scroll' tabindex='0'><svg width='{layout.Width}' height='{layout.Height}' role='img'>\n");
        DrawRows(page, layout, _ => "");
        foreach (var (entry, bar) in entries.Zip(bars))
            DrawBar(page, layout, bar, $"bar {entry.Kind.ToString().ToLowerInvariant()}{(entry.End is null ? " open" : "")}", bar.Text);
        page.Append("</svg></div></div>\n");

        int Place(Moment moment) => PositionsPerEvent * moments.BinarySearch(moment.Number);
    }
}
