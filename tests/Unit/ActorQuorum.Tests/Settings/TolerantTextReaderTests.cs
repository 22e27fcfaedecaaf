using System.Text;
using ActorQuorum.Configuration;
using ActorQuorum.TextFiles;

namespace ActorQuorum.Tests.Settings;

public sealed class TolerantTextReaderTests : IDisposable
{
    private const string Node = "actorquorum {\n node { name = n1, data-dir = \"Köln\" }\n cluster.id = c\n"
        + " cluster.members.n1 { peer = \"h:1\", client = \"h:2\" }\n}\n";

    private readonly ScratchFolder _files = ScratchFolder.InTemp();

    public static IEnumerable<object[]> Forms =>
        from encoding in (string[])["utf-8", "utf-16", "utf-16BE", "utf-32", "utf-32BE"]
        from hasMark in (bool[])[false, true]
        from lineEnd in (string[])["\n", "\r\n", "\r", "\r\r\n"]
        select new object[] { encoding, hasMark, lineEnd };

    public void Dispose() => _files.Dispose();

    [Theory]
    [MemberData(nameof(Forms))]
    public void Text_is_the_same_in_every_encoding_and_with_every_line_end(string name, bool hasMark, string lineEnd)
    {
        const string Clean = "\nput Köln 😀\n\n\nget a\n";
        var encoding = Encoding.GetEncoding(name);
        byte[] bytes = [.. hasMark ? encoding.GetPreamble() : [], .. encoding.GetBytes(Clean.Replace("\n", lineEnd))];

        TolerantTextReader.ReadAll(new MemoryStream(bytes), 1000).ShouldBe(Clean);
        if (hasMark) TolerantTextReader.ReadAll(new Trickle(bytes), 1000).ShouldBe(Clean);
    }

    [Fact]
    public void The_marks_of_joined_files_are_dropped() =>
        TolerantTextReader.ReadAll(new MemoryStream("\uFEFFa\n\uFEFFb\n\u001A"u8.ToArray()), 100).ShouldBe("a\nb\n");

    [Fact]
    public void A_line_is_returned_without_reading_further()
    {
        var stream = new Trickle("a\nb\n"u8.ToArray());
        new TolerantTextReader(stream, 100).ReadLine().ShouldBe("a");
        stream.Position.ShouldBe(2);
    }

    [Fact]
    public void Input_above_the_limit_is_refused_before_its_end()
    {
        var stream = new MemoryStream(Encoding.ASCII.GetBytes(new string('a', 1 << 20)));
        Should.Throw<IOException>(() => new TolerantTextReader(stream, 100).ReadLine()).Message.ShouldContain("100 bytes");
        stream.Position.ShouldBeLessThan(100_000);
    }

    [Fact]
    public void A_configuration_in_UTF_16_with_CR_reads_like_a_clean_one()
    {
        byte[] bytes = [0xFF, 0xFE, .. Encoding.Unicode.GetBytes(("# a comment\n" + Node).Replace('\n', '\r'))];
        NodeOptionsReader.Load(_files.Write("a.conf", bytes)).DataDirectory.ShouldBe("Köln");
    }

    [Fact]
    public void Windows_1252_is_accepted_in_a_comment_and_refused_in_a_value()
    {
        byte[] commented = [.. Encoding.Latin1.GetBytes("# für Köln\n"), .. Encoding.UTF8.GetBytes(Node)];
        NodeOptionsReader.Load(_files.Write("a.conf", commented)).DataDirectory.ShouldBe("Köln");

        var file = _files.Write("b.conf", Encoding.Latin1.GetBytes(Node));
        var error = Should.Throw<ConfigurationException>(() => NodeOptionsReader.Load(file));
        error.Line.ShouldBe(2);
        error.Message.ShouldContain("Windows-1252");
    }

    /// <summary>Returns one byte for each read, as a slow pipe can.</summary>
    private sealed class Trickle(byte[] bytes) : MemoryStream(bytes)
    {
        public override int Read(Span<byte> buffer) => base.Read(buffer[..1]);
    }
}
