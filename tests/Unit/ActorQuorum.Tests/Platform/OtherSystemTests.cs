using System.Globalization;
using System.Net.Sockets;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.Remoting.Sockets;

namespace ActorQuorum.Tests.Platform;

public sealed class OtherSystemTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("actorquorum-").FullName;
    private readonly LocalFileSystem _files = new();

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Theory]
    [InlineData(@"C:\data", @"\\?\C:\data")]
    [InlineData(@"\\server\share\data", @"\\?\UNC\server\share\data")]
    [InlineData(@"\\.\C:\data", @"\\?\C:\data")]
    [InlineData(@"\\?\UNC\server\share", @"\\?\UNC\server\share")]
    public void Every_kind_of_Windows_path_has_an_extended_form(string path, string extended) =>
        WindowsFiles.ToExtendedPath(path).ShouldBe(extended);

    [Theory]
    [InlineData(@"C:\Sévigné 中文\console.snap", null)]
    [InlineData(@"\\?\UNC\server\share\nul", null)]
    [InlineData(@"\\.\C:\data", null)]
    [InlineData("b 12:30.snap", "contains :")]
    [InlineData(@"C:\new data""", "remove the backslash")]
    [InlineData(@"\\?\C:\ext/sub", "use backslashes")]
    [InlineData(@"C:\x\nul", "contains nul")]
    [InlineData("data/Con.snap", "contains Con.snap")]
    public void A_name_that_is_no_file_on_Windows_is_explained(string path, string? problem)
    {
        if (problem is null) WindowsNames.FindProblem(path).ShouldBeNull();
        else WindowsNames.FindProblem(path).ShouldNotBeNull().ShouldContain(problem);
    }

    public static TheoryData<string> PathPrefixes => OperatingSystem.IsWindows() ? ["", @"\\?\", @"\\.\"] : [""];

    [Theory]
    [MemberData(nameof(PathPrefixes))]
    public void A_long_path_can_be_measured_and_its_files_renamed(string prefix)
    {
        var directory = Path.Combine(prefix + _root, new string('a', 200), new string('b', 100));
        _files.CreateDirectory(directory);

        AtomicFile.Write(Path.Combine(directory, "file"), "text", isPrivate: true);

        _files.List(directory).ShouldBe(["file"]);
        _files.GetFreeBytes(directory).ShouldBeGreaterThan(0);
    }

    [Theory]
    [InlineData("delete")]
    [InlineData("replace")]
    [InlineData("rename")]
    public void Only_Windows_keeps_a_file_that_another_program_reads_until_it_is_closed(string change)
    {
        var (held, other) = (Path.Combine(_root, "held"), Path.Combine(_root, "other"));
        File.WriteAllText(held, "");
        File.WriteAllText(other, "");

        using (File.OpenRead(held))
            TryChange().ShouldBe(!OperatingSystem.IsWindows());

        if (OperatingSystem.IsWindows()) TryChange().ShouldBeTrue();
        _files.List(_root).ShouldHaveSingleItem();

        bool TryChange() => change switch
        {
            "delete" => _files.TryDelete(held),
            "replace" => _files.TryRename(other, held),
            _ => _files.TryRename(held, other),
        };
    }

    [SkippableFact]
    public void The_limit_of_open_files_is_read_from_the_system()
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "Only Linux has /proc.");
        var line = File.ReadLines("/proc/self/limits").Single(line => line.StartsWith("Max open files", StringComparison.Ordinal));

        DescriptorLimit.Read().ShouldBe(int.Parse(line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[3], CultureInfo.InvariantCulture));
    }

    [Fact]
    public void A_refused_socket_option_does_not_prevent_the_others()
    {
        // A datagram socket refuses all options of TCP.
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);

        Should.NotThrow(() => PeerSockets.Tune(socket, TimeSpan.FromSeconds(10)));
    }
}
