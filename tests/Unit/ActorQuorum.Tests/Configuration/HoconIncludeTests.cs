using System.Text.Json.Nodes;
using ActorQuorum.Configuration;
using ActorQuorum.Configuration.Hocon;
using static ActorQuorum.Tests.Configuration.HoconComparison;

namespace ActorQuorum.Tests.Configuration;

public sealed class HoconIncludeTests : IDisposable
{
    private readonly ScratchFolder _files = ScratchFolder.InTemp();

    public void Dispose() => _files.Dispose();

    [Theory]
    [InlineData("include \"x.conf\"")]
    [InlineData("include file(\"x.conf\")")]
    [InlineData("include required(\"x.conf\")")]
    [InlineData("include required(file(\"x.conf\"))")]
    [InlineData("include  required( file( \"x.conf\" ) ) # the lot")]
    [InlineData("include\n  \"x.conf\"")]
    [InlineData("include \"x\"")]
    public void An_include_has_several_forms(string include)
    {
        _files.Write("x.conf", "a = 1");
        ShouldBe(ReadMain(include + "\nb = 2"), """{"a":1,"b":2}""");
    }

    [Fact]
    public void A_name_without_an_extension_includes_both_files_and_conf_overrides_json()
    {
        _files.Write("x.json", """{"a": 1, "b": 1}""");
        _files.Write("x.conf", "b = 2");
        ShouldBe(ReadMain("include \"x\""), """{"a":1,"b":2}""");
    }

    [Fact]
    public void An_include_is_relative_to_its_own_file()
    {
        _files.Write("sub/one.conf", "include \"two.conf\"\ninclude \"../three.conf\"");
        _files.Write("sub/two.conf", "b = 2");
        _files.Write("three.conf", "c = 3");
        ShouldBe(ReadMain("include \"sub/one.conf\""), """{"b":2,"c":3}""");
    }

    [Fact]
    public void A_missing_include_adds_nothing() =>
        ShouldBe(ReadMain("include \"no.conf\"\ninclude file(\"no.conf\")\na = 1"), """{"a":1}""");

    [Theory]
    [InlineData("required(\"no.conf\")")]
    [InlineData("required(file(\"no.conf\"))")]
    public void A_missing_required_include_is_an_error(string include) =>
        ReadMainError($"a = 1\ninclude {include}")
            .Message.ShouldStartWith($"{_files.GetPath("main.conf")}:2: the required include 'no.conf' does not exist");

    [Fact]
    public void An_error_in_an_included_file_names_that_file()
    {
        var path = _files.Write("sub/x.conf", "a = 1\nb = ]");
        ReadMainError("include \"sub/x.conf\"").Message.ShouldStartWith($"{path}:2: ");
    }

    [Theory]
    [InlineData("include = 1", "include needs a quoted file name, found '='")]
    [InlineData("include x.conf", "include needs a quoted file name")]
    [InlineData("include ${x}", "include needs a quoted file name")]
    [InlineData("include \"\"", "include needs a file name")]
    [InlineData("include \"a\\u0000b\"", "include needs a file name")]
    [InlineData("include url(\"http://x\")", "only files can be included")]
    [InlineData("include classpath(\"x\")", "only files can be included")]
    [InlineData("include file(\"x\"", "unknown form of include")]
    [InlineData("include \"x\" \"y\"", "unknown form of include")]
    [InlineData("a = [{ include \"x\" }]", "an include within an array is not supported")]
    public void A_malformed_include_is_an_error(string text, string problem) =>
        ReadMainError(text).Message.ShouldStartWith($"{_files.GetPath("main.conf")}:1: {problem}");

    [Fact]
    public void Files_that_include_each_other_are_an_error()
    {
        _files.Write("x.conf", "\ninclude \"main.conf\"");
        ReadMainError("include \"x.conf\"").Message.ShouldStartWith($"{_files.GetPath("x.conf")}:2: include cycle");
    }

    [Fact]
    public void The_depth_of_includes_is_limited()
    {
        for (var i = 0; i < 20; i++) _files.Write($"x{i}.conf", $"include \"x{i + 1}.conf\"");
        ReadMainError("include \"x0.conf\"").Message.ShouldContain("includes are nested more than 16 levels deep");
    }

    [Fact]
    public void The_number_of_includes_is_limited()
    {
        for (var i = 0; i < 10; i++) _files.Write($"x{i}.conf", string.Concat(Enumerable.Repeat($"include \"x{i + 1}.conf\"\n", 10)));
        ReadMainError("include \"x0.conf\"").Message.ShouldContain("more than 256 files are included in total");
    }

    [Fact]
    public void Nested_objects_are_counted_across_includes()
    {
        for (var i = 0; i < 15; i++) _files.Write($"x{i}.conf", $"a.a.a.a.a {{ include \"x{i + 1}.conf\" }}");
        ReadMainError("include \"x0.conf\"").Message.ShouldContain("nested more than 64 levels deep");
    }

    [Fact]
    public void The_size_of_a_file_is_limited()
    {
        ShouldBe(ReadMain("a = 1" + new string(' ', (1 << 20) - 5)), """{"a":1}""");
        ReadMainError("a = 1" + new string(' ', 1 << 20))
            .Message.ShouldStartWith($"{_files.GetPath("main.conf")}:1: the file cannot be read: it is larger than 1048576 bytes");
    }

    [Fact]
    public void Invalid_UTF8_is_an_error_with_its_line()
    {
        var path = _files.Write("x.conf", [.. "a = 1\nb = \""u8, 0xC3, 0x28, .. "\"\n"u8]);
        Should.Throw<ConfigurationException>(() => HoconReader.ReadFile(path))
            .Message.ShouldStartWith($"{path}:2: this line has a byte that is not valid UTF-8");
    }

    private JsonNode? ReadMain(string text) => ToJson(HoconReader.ReadFile(_files.Write("main.conf", text)));

    private ConfigurationException ReadMainError(string text) => Should.Throw<ConfigurationException>(() => ReadMain(text));
}
