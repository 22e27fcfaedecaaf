using System.Text;
using ActorQuorum.RoleScripting;

namespace ActorQuorum.Tests.RoleScripting;

[Trait("Row", "QC-9")]
public sealed class ScriptOutputTests
{
    private readonly List<string> _lines = [];
    private readonly ManualTime _time = new();
    private readonly ScriptOutput _output;

    public ScriptOutputTests() => _output = new(_lines.Add, _time);

    [Fact]
    public void Each_line_is_logged_once_it_is_complete()
    {
        foreach (var part in (string[])["on", "e\ntw", "o\r\n", "\n", "three"]) Write(part);
        _lines.ShouldBe(["one", "two", ""]);
        _output.End();
        _lines[^1].ShouldBe("three");
    }

    [Fact]
    public void A_long_line_is_truncated()
    {
        for (var i = 0; i < 100; i++) Write(new string('x', 1000));
        Write("\nnext\n");
        _lines.ShouldBe([new string('x', ScriptOutput.MaxLineBytes) + " … (99000 more bytes)", "next"]);
    }

    [Fact]
    public void Too_many_lines_are_counted_instead_of_logged()
    {
        for (var i = 0; i < 10_000; i++) Write($"line {i}\n");
        _lines.Count.ShouldBe(ScriptOutput.BurstLines);
        _output.End();
        _lines[^1].ShouldStartWith("… (9900 lines omitted");
    }

    [Fact]
    public void The_number_of_omitted_lines_is_logged_before_the_next_line()
    {
        for (var i = 0; i < ScriptOutput.BurstLines + 7; i++) Write("x\n");
        _time.Advance(TimeSpan.FromSeconds(1));
        Write("after\n");
        _lines[^2].ShouldStartWith("… (7 lines omitted");
        _lines[^1].ShouldBe("after");
        for (var i = 0; i < 100; i++) Write("y\n");
        _lines.Count.ShouldBe(ScriptOutput.BurstLines + 1 + ScriptOutput.LinesPerSecond, "the limit per second");
    }

    [Fact]
    public void Control_characters_are_replaced()
    {
        Write("\u001b[31mred\u0007\tend\n");
        _output.Write([0xff, 0xfe, (byte)'\n']);
        _lines[0].ShouldBe("\ufffd[31mred\ufffd end");
        _lines[1].ShouldBe("\ufffd\ufffd");
    }

    private void Write(string text) => _output.Write(Encoding.UTF8.GetBytes(text));
}
