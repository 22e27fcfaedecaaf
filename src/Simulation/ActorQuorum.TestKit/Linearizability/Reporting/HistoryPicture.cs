using System.Globalization;
using System.Net;
using System.Text;

namespace ActorQuorum.TestKit.Linearizability.Reporting;

/// <summary>
/// Draws the SVG diagram of a non-linearizable history for the HTML report: each operation as a bar, and each partial linearization as a
/// line through the bars. The page shows one line at a time.
/// </summary>
internal static class HistoryPicture
{
    private const int BarHeight = 24;

    public static void Draw(StringBuilder page, IReadOnlyList<ShownOperation> operations, Counterexample counterexample)
    {
        var layout = new PictureLayout(operations);
        Write(page, $"<svg xmlns='http://www.w3.org/2000/svg' width='{layout.Width}' height='{layout.Height}' role='img'>\n");
        DrawRows(page, layout, client => FormattableString.Invariant($"client {client}"));
        foreach (var operation in operations)
        {
            // The CSS class highlights the operation that could not be linearized, the one that ends the failing prefix, and those that
            // have not returned.
            var kind = operation == counterexample.Unplaced ? "bar unplaced" : operation == counterexample.Last ? "bar last"
                : operation.ReturnEvent is null ? "bar open" : "bar";
            DrawBar(page, layout, operation, kind, $"#{operation.Number} {operation.Text}");
        }

        for (var i = 0; i < counterexample.FurthestOrders.Count; i++) DrawOrder(page, layout, counterexample.FurthestOrders[i], i);
        page.Append("</svg>\n");
    }

    public static void DrawRows(StringBuilder page, PictureLayout layout, Func<int, string> nameClient)
    {
        foreach (var (client, row) in layout.Clients)
        {
            var y = PictureLayout.Y(row);
            Write(page, $"<line class='row' x1='0' x2='{layout.Width}' y1='{y - 3}' y2='{y - 3}'/>");
            Write(page, $"<text class='client' x='4' y='{y + 16}'>{Escape(nameClient(client))}</text>\n");
        }
    }

    public static void DrawBar(StringBuilder page, PictureLayout layout, ShownOperation operation, string kind, string label)
    {
        var x = layout.X(operation.CallEvent);
        var y = PictureLayout.Y(layout.GetRow(operation));
        var width = layout.X(layout.GetEnd(operation)) - x;
        var text = Escape(label);

        // The nested SVG cuts off text that is too long for its bar.
        Write(page, $"<svg x='{x:0.#}' y='{y}' width='{width:0.#}' height='{BarHeight}' id='e{operation.Number}'><title>{text}</title>");
        Write(page, $"<rect class='{kind}' x='0.5' y='0.5' width='{width - 1:0.#}' height='{BarHeight - 1}' rx='4'/>");
        Write(page, $"<text x='5' y='11'>{text}</text></svg>\n");
    }

    private static void DrawOrder(StringBuilder page, PictureLayout layout, PartialLinearization order, int number)
    {
        var points = layout.Points(order).Select(p => (p.X, Y: PictureLayout.Y(layout.GetRow(p.Operation)) + BarHeight - 6)).ToList();
        Write(page, $"<g class='order o{number}'><polyline points='");
        page.AppendJoin(' ', points.Select(p => string.Create(CultureInfo.InvariantCulture, $"{p.X:0.#},{p.Y}"))).Append("'/>");
        foreach (var (x, y) in points) Write(page, $"<circle cx='{x:0.#}' cy='{y}' r='4'/>");
        page.Append("</g>\n");
    }

    public static string Escape(string text) => WebUtility.HtmlEncode(text);

    public static void Write(StringBuilder page, FormattableString text) => page.Append(text.ToString(CultureInfo.InvariantCulture));
}
