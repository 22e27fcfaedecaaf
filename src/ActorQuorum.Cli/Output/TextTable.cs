using Spectre.Console;
using Spectre.Console.Rendering;

namespace ActorQuorum.Cli.Output;

/// <summary>A table of any length, whose cells are Spectre.Console markup. <see cref="Tables"/> creates and prints it.</summary>
/// <remarks>
/// Spectre.Console keeps dozens of objects for each row until it has rendered the whole table, so that a long table spends its time in the
/// garbage collector. This class keeps only the text, and renders it as a series of short tables that are joined without their borders.
/// </remarks>
internal sealed class TextTable(IEnumerable<TableColumn> columns)
{
    public const int RowsPerPage = 100;

    private readonly List<string[]> _rows = [];

    public IReadOnlyList<TableColumn> Columns { get; } = [.. columns];

    public IReadOnlyList<string[]> Rows => _rows;

    /// <param name="cells">The markup of one cell for each column.</param>
    public void AddRow(params string[] cells) => _rows.Add(cells);

    public void WriteTo(IAnsiConsole console)
    {
        // A hidden footer still counts for the width of its column, so the widest cells give all pages the same layout.
        foreach (var (index, column) in Columns.Index())
            column.Footer = new Markup(_rows.Select(row => row[index]).MaxBy(cell => Markup.Remove(cell).GetCellWidth()) ?? "");
        for (var start = 0; start == 0 || start < _rows.Count; start += RowsPerPage)
        {
            var table = new Table { Border = TableBorder.Rounded, ShowHeaders = start == 0, ShowFooters = false };
            foreach (var column in Columns) table.AddColumn(column);
            foreach (var row in _rows.Skip(start).Take(RowsPerPage)) table.AddRow(row);
            console.Write(new Page(table, isFirst: start == 0, isLast: start + RowsPerPage >= _rows.Count));
        }
    }

    /// <summary>Omits the top and bottom borders that face another page.</summary>
    private sealed class Page(IRenderable table, bool isFirst, bool isLast) : Renderable
    {
        protected override IEnumerable<Segment> Render(RenderOptions options, int maxWidth) =>
            Segment.SplitLines(table.Render(options, maxWidth))
                .Skip(isFirst ? 0 : 1)
                .SkipLast(isLast ? 0 : 1)
                .SelectMany(line => line.Append(Segment.LineBreak));
    }
}
