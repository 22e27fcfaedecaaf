using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Logging;
using Spectre.Console;

namespace ActorQuorum.Cli.Output;

/// <summary>Creates and prints Spectre.Console tables in the style that all <c>aq</c> commands share.</summary>
internal static class Tables
{
    // The console width for redirected output. It is wide enough that rows do not wrap, so scripts can parse them.
    private const int RedirectedWidth = 240;

    public static TextTable Create(params string[] columns) => new(columns.Select(column => new TableColumn(column).NoWrap()));

    /// <summary>Escapes control characters and markup in the text of a cell.</summary>
    public static string Escape(string text) => Markup.Escape(TerminalText.Escape(text));

    /// <summary>Prints a table of plain text, with one row for each item.</summary>
    public static void Print<T>(string[] columns, IEnumerable<T> items, Func<T, string[]> getCells)
    {
        var table = Create(columns);
        foreach (var item in items) table.AddRow(Array.ConvertAll(getCells(item), Escape));
        Print(table);
    }

    public static void Print(TextTable table)
    {
        var isColoured = Palette.IsEnabled;
        var console = AnsiConsole.Create(new AnsiConsoleSettings
        {
            Ansi = isColoured ? AnsiSupport.Yes : AnsiSupport.No,
            ColorSystem = isColoured ? ColorSystemSupport.Detect : ColorSystemSupport.NoColors,
        });
        if (Console.IsOutputRedirected)
            console.Profile.Width = RedirectedWidth;
        table.WriteTo(console);
    }
}
