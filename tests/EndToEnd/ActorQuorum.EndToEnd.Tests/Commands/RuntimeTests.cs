using System.Globalization;
using System.Text.RegularExpressions;
using ActorQuorum.Cli.Native;
using ActorQuorum.Cli.Nodes;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Commands;

[Trait("Row", "RP-3")]
public sealed class RuntimeTests
{
    [Theory]
    [InlineData("", new[] { "-r", "threads" }, true)]
    [InlineData("actorquorum.runtime = threads", new string[0], true)]
    [InlineData("actorquorum.runtime = threads", new[] { "--runtime", "pool" }, false)]
    [InlineData("", new string[0], false)]
    public async Task The_command_line_overrides_the_runtime_of_the_file(string settings, string[] options, bool hasThreads)
    {
        await using var cluster = new RealCluster(1, settings);
        await using var node = CliProcess.Start(["run", "-c", cluster.Nodes[0].ConfigFile, .. options]);
        await node.WaitForOutputAsync("Leader term");
        await node.WaitForOutputAsync("serving clients");
        var threads = ThreadNames(node.Id);
        foreach (var actor in new[] { "node", "clock", "election", "storage" })
            threads.Contains($"actorquorum {actor}"[..15]).ShouldBe(hasThreads, string.Join(", ", threads));
        (await CliProcess.RunAsync("put", "k", "v", "--endpoints", cluster.Endpoints)).Output.ShouldBe("OK");
    }

    [Fact]
    [Trait("Row", "RN-8")]
    public async Task An_unknown_runtime_is_refused_with_a_list_of_valid_runtimes()
    {
        var run = await CliProcess.RunAsync("run", "-c", "none.conf", "-r", "fibers");
        run.ExitCode.ShouldNotBe(0);
        run.Errors.ShouldContain("fibers");
        run.Errors.ShouldContain("threads", Case.Insensitive);
    }

    [Fact]
    public async Task A_node_chooses_its_socket_threads_and_a_client_loads_no_server()
    {
        await using var cluster = new RealCluster(1);
        await using var node = CliProcess.StartProgram(
            "env", "DOTNET_PROCESSOR_COUNT=6", "dotnet", CliProcess.Library, "run", "-c", cluster.Nodes[0].ConfigFile);
        await node.WaitForOutputAsync("serving clients");
        ThreadNames(node.Id).Count(name => name == ".NET Sockets").ShouldBe(3);

        using var client = new ScratchFolder();
        foreach (var file in new DirectoryInfo(AppContext.BaseDirectory).EnumerateFiles())
            if (Regex.IsMatch(
                file.Name, @"^(aq\.(dll|run)|(ActorQuorum(\.(Abs|Client|Core).*)?|G(oogle|rpc).*|(System|Spectre|Microsoft.Ext).*)\.dll)"))
                file.CopyTo(Path.Combine(client.Path, file.Name));
        var get = await CliProcess.RunAsync(
            CliProcess.StartProgram("dotnet", Path.Combine(client.Path, "aq.dll"), "get", "k", "--endpoints", cluster.Endpoints));
        get.ExitCode.ShouldBe(0, get.ToString());
    }

    [Fact]
    public void Only_the_named_thread_gets_a_lower_priority()
    {
        var (before, after) = (GetNiceness(), 0);
        var thread = new Thread(() =>
        {
            CompilerPriority.Lower("lowered");
            after = GetNiceness();
        }) { Name = "lowered" };
        thread.Start();
        thread.Join();

        (GetNiceness(), after).ShouldBe((before, Math.Min(19, before + CompilerPriority.Niceness)));

        static int GetNiceness() =>
            int.Parse(File.ReadAllText("/proc/thread-self/stat").Split(") ")[^1].Split(' ')[16], CultureInfo.InvariantCulture);
    }

    [Fact]
    public void Only_the_code_and_the_tables_get_huge_pages_and_only_if_the_system_allows_them()
    {
        string[] maps =
        [
            "1000-2000 r--p 00000000 fe:00 7     /my  tools/aq",
            "2000-4000 r-xp 00001000 fe:00 7     /my  tools/aq",
            "4000-5000 rw-p 00003000 fe:00 7     /my  tools/aq",
            "5000-a000 rw-p 00000000 00:00 0 ",
            "a000-b000 rw-p 00000000 00:00 0     [heap]",
            "b000-c000 r-xp 00001000 fe:00 8     /usr/lib/libc.so.6",
            "c000-f000 rw-p 00000000 00:00 0 ",
        ];

        HugePages.FindRanges("always [madvise] never", maps, "/my  tools/aq").ShouldBe([(0x2000, 0x4000), (0x5000, 0xa000)]);
        HugePages.FindRanges("always madvise [never]", maps, "/my  tools/aq").ShouldBeEmpty();
    }

    /// <summary>The names of all threads. Linux truncates them to 15 characters.</summary>
    private static string[] ThreadNames(int process) => [.. Directory.GetDirectories($"/proc/{process}/task").Select(ReadThreadName)];

    private static string ReadThreadName(string task)
    {
        try
        {
            return File.ReadAllText(Path.Combine(task, "comm")).TrimEnd('\n');
        }
        catch (IOException)
        {
            // The thread exited after the directory was listed.
            return "";
        }
    }
}
