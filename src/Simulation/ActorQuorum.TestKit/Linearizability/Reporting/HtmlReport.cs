using System.Text;
using static ActorQuorum.TestKit.Linearizability.Reporting.HistoryPicture;

namespace ActorQuorum.TestKit.Linearizability.Reporting;

/// <summary>
/// Renders the result of a linearizability check as one HTML page without scripts or external files. Radio buttons and CSS select which
/// partial linearization is shown.
/// </summary>
internal static class HtmlReport
{
    private const int MaxOperations = 500;

    private const string Style = """
        :root { color-scheme: light dark; --ink: #222; --paper: #fff; --rule: #ddd; }
        :root { --bar: #cfe3f7; --edge: #5b8fc2; --bad: #f6b9b4; --line: #d2691e; }
        @media (prefers-color-scheme: dark) {
          :root { --ink: #ddd; --paper: #191b1e; --rule: #333; --bar: #27435e; --edge: #6fa3d4; --bad: #7c2b26; --line: #ff9d4d; }
        }
        body { font: 14px/1.45 system-ui, sans-serif; color: var(--ink); background: var(--paper); margin: 1.5em; }
        /* Start scrolled to the right, where the operation that could not be placed is. */
        .scroll { overflow-x: auto; border: 1px solid var(--rule); margin: .6em 0; direction: rtl; }
        .scroll > * { direction: ltr; }
        svg text { font: 11px ui-monospace, monospace; fill: var(--ink); }
        .row { stroke: var(--rule); }
        .bar { fill: var(--bar); stroke: var(--edge); }
        .open { stroke-dasharray: 4 3; fill-opacity: .45; }
        .unplaced, .last { fill: var(--bad); stroke: #d0312d; }
        .unplaced { stroke-width: 2.5; }
        .order, .steps { display: none; }
        .order polyline { fill: none; stroke: var(--line); stroke-width: 1.5; }
        .order circle { fill: var(--line); }
        td, th { padding: .1em .8em .1em 0; text-align: left; font: 12px ui-monospace, monospace; }
        .stuck td { color: #d0312d; font-weight: bold; }

        """;

    public static string Render(LinearizabilityResult result)
    {
        var style = new StringBuilder();
        for (var i = 0; i < (result.Counterexample?.FurthestOrders.Count ?? 0); i++)
            Write(style, $"#o{i}:checked ~ .scroll .o{i} {{ display: inline; }} #o{i}:checked ~ .s{i} {{ display: table; }}\n");
        var page = Begin("Linearizability", style.ToString());
        if (result.Counterexample is { } counterexample) WriteBody(page, counterexample);
        else Write(page, $"<h1>{(result.IsLinearizable ? "Linearizable" : "Given up")}</h1><p>{Escape(result.ToString())}</p>\n");
        return page.Append("</body></html>\n").ToString();
    }

    /// <summary>Starts an HTML page that includes the styles of the diagram.</summary>
    public static StringBuilder Begin(string title, string moreStyle) => new(
        $"<!DOCTYPE html>\n<html lang='en'><head><meta charset='utf-8'/><title>{Escape(title)}</title>\n"
        + $"<style>\n{Style}{moreStyle}</style></head><body>\n");

    private static void WriteBody(StringBuilder page, Counterexample counterexample)
    {
        var keySuffix = counterexample.Key is null ? "" : $": key '{counterexample.Key}'";
        var prefix = counterexample.IsShortest ? "The shortest prefix" : "A prefix (a shorter one may exist: a search ran out of steps)";
        Write(page, $"<h1>Not linearizable{Escape(keySuffix)}</h1>\n");
        Write(page, $"<p>{prefix} that has no order ends with the return of #{counterexample.Last.Number}. ");
        var unplaced = counterexample.Unplaced;
        Write(page, $"Red with a thick edge: #{unplaced.Number} {Escape(unplaced.Text)}, which could not be placed. ");
        page.Append("Dashed: no response in this prefix, so it may or may not have taken effect. The axis shows events, not time.</p>\n");
        for (var i = 0; i < counterexample.FurthestOrders.Count; i++)
        {
            var isChosen = i == 0 ? " checked='checked'" : "";
            Write(page, $"<input type='radio' name='order' id='o{i}'{isChosen}/>");
            Write(page, $"<label for='o{i}'>order {i + 1}: leads to {Escape(counterexample.FurthestOrders[i].Final)}</label>\n");
        }

        var skipped = Math.Max(0, counterexample.Operations.Count - MaxOperations);
        if (skipped > 0) Write(page, $"<p>{skipped} earlier operations are left out.</p>\n");
        page.Append("<div class='scroll'>\n");
        Draw(page, [.. counterexample.Operations.Skip(skipped)], counterexample);
        page.Append("</div>\n");
        for (var i = 0; i < counterexample.FurthestOrders.Count; i++)
            WriteSteps(page, counterexample.FurthestOrders[i], i, counterexample.Unplaced);
    }

    private static void WriteSteps(StringBuilder page, PartialLinearization order, int number, ShownOperation unplaced)
    {
        Write(page, $"<table class='steps s{number}'><tr><th>operation</th><th>client</th><th></th><th>state after it</th></tr>\n");
        var skipped = Math.Max(0, order.Steps.Count - MaxOperations);
        if (skipped > 0) Write(page, $"<tr><td>{skipped} earlier ones</td><td/><td/><td/></tr>\n");
        else Write(page, $"<tr><td/><td/><td>initially</td><td>{Escape(order.Initial)}</td></tr>\n");
        foreach (var (operation, state) in order.Steps.Skip(skipped))
            WriteRow(page, "", operation, Escape(state));
        WriteRow(page, " class='stuck'", unplaced, "does not fit");
        page.Append("</table>\n");
    }

    private static void WriteRow(StringBuilder page, string kind, ShownOperation o, string state) =>
        Write(page, $"<tr{kind}><td>#{o.Number}</td><td>{o.Client}</td><td>{Escape(o.Text)}</td><td>{state}</td></tr>\n");
}
