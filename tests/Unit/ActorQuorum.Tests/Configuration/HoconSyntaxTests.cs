using ActorQuorum.Configuration.Hocon;
using static ActorQuorum.Tests.Configuration.HoconComparison;

namespace ActorQuorum.Tests.Configuration;

public sealed class HoconSyntaxTests
{
    [Theory]
    [InlineData("a = {\n b = 1", 1, "is not closed: add '}'")]
    [InlineData("a = [\n 1", 1, "is not closed: add ']'")]
    [InlineData("a = 1\n}", 2, "expected a key, found '}'")]
    [InlineData("{ a = [1 }", 1, "expected ',', a new line or ']', found '}'")]
    [InlineData("{ a = 1 } b = 2", 1, "'b' is after the '}'")]
    [InlineData("[1, 2]", 1, "contains an array")]
    [InlineData("\na", 2, "the key 'a' has no value")]
    [InlineData("a = \n\n", 3, "expected a value for 'a', found the end of the file")]
    [InlineData("a = 1 }", 1, "expected ',', a new line or the end of the file, found '}'")]
    [InlineData("a = [1 , , 2]", 1, "expected an element of the array or ']', found ','")]
    [InlineData("a = [1]]", 1, "expected ',', a new line or the end of the file, found ']'")]
    [InlineData(", a = 1", 1, "expected a key, found ','")]
    [InlineData("a = 1,, b = 2", 1, "expected a key, found ','")]
    [InlineData("a..b = 1", 1, "empty element")]
    [InlineData("a. = 1", 1, "empty element")]
    [InlineData("a = 127.0.0.1:7101", 1, "needs quotes")]
    [InlineData("a = akka.tcp://${name}", 1, "write a = \"akka.tcp://\"${…}.")]
    [InlineData("a = ${HOST}:29301", 1, "needs quotes")]
    [InlineData("a = [\"http://\"${HOST}:29301/x]", 1, "needs quotes")]
    [InlineData("a = \"host\":29301", 1, "needs quotes")]
    [InlineData("a = x@y", 1, "'@' is not allowed here")]
    [InlineData("a = \"x\ny\"", 1, "not closed before the end of the line")]
    [InlineData("\na = \"\"\"x\n\n", 2, "is not closed")]
    [InlineData("a = \"\\q\"", 1, "unknown escape")]
    [InlineData("a = \"\\u12g4\"", 1, "four hexadecimal digits")]
    [InlineData("a = \"\t\"", 1, "control character (U+0009)")]
    [InlineData("a = ${b", 1, "is not closed")]
    [InlineData("a = ${}", 1, "expected a path")]
    [InlineData("a = $b", 1, "'$' is not allowed here")]
    [InlineData("a = [1] x", 1, "strings, arrays and objects cannot be combined")]
    [InlineData("a = {} []", 1, "strings, arrays and objects cannot be combined")]
    [InlineData("a = \"\"\"one\ntwo\"\"\"\nb = ]", 3, "expected a value for 'b'")]
    public void A_malformed_text_is_an_error_with_its_line(string text, int line, string problem)
    {
        var error = Fails(text);
        error.Message.ShouldStartWith($"{Name}:{line}: ");
        error.Message.ShouldContain(problem);
        (error.File, error.Line).ShouldBe((Name, line));
    }

    [Theory]
    [InlineData("[")]
    [InlineData("{a=")]
    public void The_depth_of_nesting_is_limited(string open)
    {
        var error = Fails("\na = " + string.Concat(Enumerable.Repeat(open, 200_000)));
        error.Message.ShouldStartWith($"{Name}:2: objects and arrays are nested more than 64 levels deep");
    }

    [Fact]
    public void A_path_counts_as_nesting() =>
        Fails(string.Join('.', Enumerable.Repeat("a", 100_000)) + " = 1").Message.ShouldContain("nested more than 64 levels deep");

    [Fact]
    public void The_maximum_depth_is_accepted()
    {
        var text = "a = " + new string('[', 64) + new string(']', 64);
        HoconValue value = HoconReader.Resolve([HoconFiles.ReadText(text, Name)]).Fields["a"].Value;
        var depth = 0;
        for (; value is HoconArray array; depth++) value = array.Items.Count == 0 ? new HoconScalar(default, default, "") : array.Items[0];
        depth.ShouldBe(64);
    }
}
