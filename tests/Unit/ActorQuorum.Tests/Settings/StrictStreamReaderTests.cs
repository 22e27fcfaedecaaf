using System.Text;
using ActorQuorum.Configuration;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Tests.Settings;

public sealed class StrictStreamReaderTests : IDisposable
{
    private const string Node = "actorquorum {\n node { name = n1, data-dir = \"Köln\" }\n cluster.id = c\n"
        + " cluster.members.n1 { peer = \"h:1\", client = \"h:2\" }\n}\n";

    private readonly ScratchFolder _files = ScratchFolder.InTemp();

    public static IEnumerable<object[]> Forms =>
        from encoding in (string[])["utf-8", "utf-16", "utf-16BE", "utf-32", "utf-32BE"]
        from lineEnd in (string[])["\n", "\r\n", "\r"]
        select new object[] { encoding, lineEnd };

    public static TheoryData<byte[], string> InvalidTexts => new()
    {
        { Encoding.Latin1.GetBytes("a\r\nKöln\r\nb"), "line 2 has a byte that is not valid UTF-8" },
        { [.. Encoding.UTF8.Preamble, .. Encoding.Latin1.GetBytes("a\nKöln")], "line 2 has a byte that is not valid UTF-8" },
        { [.. "a\nK"u8, 0xC3], "line 2 has a byte that is not valid UTF-8" },
        { [.. Encoding.Unicode.GetBytes("\uFEFFa\nb"), (byte)'c'], "line 2 has bytes that are not valid UTF-16" },
        { [.. Encoding.Unicode.GetBytes("\uFEFFa\n"), 0x00, 0xDC], "line 2 has bytes that are not valid UTF-16" },
        { Encoding.Unicode.GetBytes("a\nb"), "line 1 has a zero byte" },
    };

    public void Dispose() => _files.Dispose();

    [Theory]
    [MemberData(nameof(Forms))]
    public void Text_with_a_byte_order_mark_is_the_same_in_every_encoding_and_with_every_line_end(string name, string lineEnd)
    {
        const string Clean = "\nput Köln 😀\n\n\nget\u2028a";
        var encoding = Encoding.GetEncoding(name);
        byte[] bytes = [.. encoding.Preamble, .. encoding.GetBytes(Clean.Replace("\n", lineEnd))];

        ReadAll(bytes).ShouldBe(Clean);
        ReadLines(bytes).ShouldBe(Clean.Split('\n'));
    }

    [Theory]
    [MemberData(nameof(InvalidTexts))]
    public void Invalid_text_is_rejected_with_its_line(byte[] bytes, string message)
    {
        Should.Throw<InvalidTextException>(() => ReadAll(bytes)).Message.ShouldStartWith(message);
        Should.Throw<InvalidTextException>(() => ReadLines(bytes)).Message.ShouldStartWith(message);
    }

    [Theory]
    [InlineData("\uFEFF\uFEFFsecret")]
    [InlineData("secret\u001A")]
    public void A_line_with_an_invisible_mark_is_rejected(string text) =>
        Should.Throw<InvalidTextException>(() => ReadLines(Encoding.UTF8.GetBytes(text))).Message.ShouldStartWith("line 1 has a stray");

    [Fact]
    public void A_replacement_character_in_UTF_8_is_data() => ReadAll("a\uFFFD"u8.ToArray()).ShouldBe("a\uFFFD");

    [Fact]
    public void A_line_is_returned_without_reading_further()
    {
        var stream = new Trickle("a\nb\n"u8.ToArray());
        new StrictStreamReader(stream, 100).ReadLine().ShouldBe("a");
        stream.Position.ShouldBe(2);
    }

    [Fact]
    public void Input_above_the_limit_is_rejected_before_its_end()
    {
        var stream = new MemoryStream(Encoding.ASCII.GetBytes(new string('a', 1 << 20)));
        Should.Throw<IOException>(() => new StrictStreamReader(stream, 100).ReadLine()).Message.ShouldContain("100 bytes");
        stream.Position.ShouldBeLessThan(100_000);
    }

    [Fact]
    public void A_limit_for_lines_ignores_the_total_size()
    {
        var text = string.Concat(Enumerable.Repeat("short\n", 5000)) + new string('a', 20_000);
        using var reader = new StrictStreamReader(new MemoryStream(Encoding.ASCII.GetBytes(text)), 10_000, limitsLines: true);

        for (var line = 0; line < 5000; line++) reader.ReadLine().ShouldBe("short");
        Should.Throw<IOException>(reader.ReadLine).Message.ShouldStartWith("line 5001 is larger than 10000 bytes");
    }

    [Fact]
    public void A_configuration_in_UTF_16_with_CR_reads_like_a_clean_one()
    {
        byte[] bytes = [0xFF, 0xFE, .. Encoding.Unicode.GetBytes(("# a comment\n" + Node).Replace('\n', '\r'))];
        NodeOptionsReader.Load(_files.Write("a.conf", bytes)).DataDirectory.ShouldBe("Köln");
    }

    [Fact]
    public void A_configuration_in_Windows_1252_is_rejected_with_its_line_and_the_remedy()
    {
        var file = _files.Write("a.conf", Encoding.Latin1.GetBytes("\n# für Köln\n"));
        var error = Should.Throw<ConfigurationException>(() => NodeOptionsReader.Load(file));
        error.Line.ShouldBe(2);
        error.Message.ShouldEndWith("save the text as UTF-8.");
    }

    private static string ReadAll(byte[] bytes) => StrictStreamReader.ReadAll(new MemoryStream(bytes), 1000);

    private static List<string> ReadLines(byte[] bytes)
    {
        using var reader = new StrictStreamReader(new MemoryStream(bytes), 1000);
        List<string> lines = [];
        while (reader.ReadLine() is { } line) lines.Add(line);
        return lines;
    }

    /// <summary>Returns one byte for each read, as a slow pipe can.</summary>
    private sealed class Trickle(byte[] bytes) : MemoryStream(bytes)
    {
        public override int Read(byte[] buffer, int offset, int count) => base.Read(buffer, offset, 1);
    }
}
