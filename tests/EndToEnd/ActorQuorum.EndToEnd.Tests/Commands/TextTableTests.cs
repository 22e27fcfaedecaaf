using ActorQuorum.Cli.Output;
using Spectre.Console;
using Spectre.Console.Rendering;

namespace ActorQuorum.EndToEnd.Tests.Commands;

public sealed class TextTableTests
{
    [Theory]
    [InlineData(0, 240)]
    [InlineData(TextTable.RowsPerPage, 240)]
    [InlineData((2 * TextTable.RowsPerPage) + 1, 240)]
    [InlineData((2 * TextTable.RowsPerPage) + 1, 30)]
    public void A_long_table_is_printed_in_pages_that_look_like_one_table(int rows, int width)
    {
        var paged = Tables.Create("key", "value");
        var whole = new Table().Border(TableBorder.Rounded).AddColumns(new TableColumn("key").NoWrap(), new TableColumn("value").NoWrap());
        for (var i = 0; i < rows; i++)
        {
            string[] cells = [$"[red]{i * i}[/]", i == 150 ? "the widest [[cell]] is in the middle: 東京" : "[green bold]short[/]"];
            paged.AddRow(cells);
            whole.AddRow(cells);
        }

        var pages = new PageCounter();
        Print(width, console =>
        {
            console.Pipeline.Attach(pages);
            paged.WriteTo(console);
        }).ShouldBe(Print(width, console => console.Write(whole)));
        pages.Count.ShouldBe(rows > TextTable.RowsPerPage ? 3 : 1);
    }

    private static string Print(int width, Action<IAnsiConsole> write)
    {
        using var text = new StringWriter();
        var console = AnsiConsole.Create(new() { Out = new AnsiConsoleOutput(text), Ansi = AnsiSupport.No });
        console.Profile.Width = width;
        write(console);
        return text.ToString();
    }

    private sealed class PageCounter : IRenderHook
    {
        public int Count { get; private set; }

        public IEnumerable<IRenderable> Process(RenderOptions options, IEnumerable<IRenderable> renderables)
        {
            Count++;
            return renderables;
        }
    }
}
