using System.Diagnostics;
using System.Runtime.Versioning;
using System.Text.RegularExpressions;
using ActorQuorum.Configuration;

namespace ActorQuorum.Tests.Cluster;

/// <summary>Other users on the machine can neither read a node's data nor acquire its lock file.</summary>
[UnsupportedOSPlatform("windows")]
public sealed partial class FileModeTests : IDisposable
{
    private const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode Shared = Private | UnixFileMode.UserExecute | UnixFileMode.GroupRead | UnixFileMode.OtherRead;
    private readonly string _home = Path.Combine(AppContext.BaseDirectory, "nodes", Guid.NewGuid().ToString("n"));
    private readonly string _directory;

    public FileModeTests() => _directory = Path.Combine(Directory.CreateDirectory(_home).FullName, "n1");

    public void Dispose() => Directory.Delete(_home, recursive: true);

    [SkippableFact]
    public async Task A_new_data_directory_is_private()
    {
        Skip.If(OperatingSystem.IsWindows(), "Windows has no file modes.");

        var warnings = await RunOnceAsync();

        warnings.ShouldBeEmpty();
        File.GetUnixFileMode(_directory).ShouldBe(Private | UnixFileMode.UserExecute);
        var entries = new DirectoryInfo(_directory).GetFileSystemInfos("*", SearchOption.AllDirectories);
        entries.Select(entry => entry.Name).ShouldBeSubsetOf(
            ["lock", "holder", "checked", "origin", "revisions", "identity", "log", "0000000000000001.wal", "snapshots"]);
        entries.Length.ShouldBeGreaterThan(4);
        foreach (var entry in entries)
            entry.UnixFileMode.ShouldBe(entry is DirectoryInfo ? Private | UnixFileMode.UserExecute : Private, entry.FullName);
    }

    [SkippableFact]
    public async Task A_directory_that_other_users_can_access_is_reported_with_the_command_that_fixes_it()
    {
        Skip.If(OperatingSystem.IsWindows(), "Windows has no file modes.");
        Directory.CreateDirectory(_directory);
        File.SetUnixFileMode(_directory, Shared);

        var warning = (await RunOnceAsync()).ShouldHaveSingleItem();

        warning.ShouldContain("(mode 744)");
        using (var fix = Process.Start("/bin/sh", ["-c", Command().Match(warning).Value]))
            await fix.WaitForExitAsync().WaitAsync(TimeSpan.FromSeconds(30));
        (await RunOnceAsync()).ShouldBeEmpty();
    }

    [GeneratedRegex("chmod .*")]
    private static partial Regex Command();

    /// <summary>Starts and stops a node. Returns its warnings.</summary>
    private async Task<string[]> RunOnceAsync()
    {
        var loggers = new RecordingLoggers();
        var options = new NodeOptions
        {
            Name = "n1", DataDirectory = _directory, ClusterName = "test", Members = [new("n1", Loopback.FreeAddress(), "127.0.0.1:1")],
        };
        await using (await QuorumNode.StartAsync(options, loggers))
            return [.. loggers.Lines.Where(line => line.StartsWith("Warning", StringComparison.Ordinal))];
    }
}
