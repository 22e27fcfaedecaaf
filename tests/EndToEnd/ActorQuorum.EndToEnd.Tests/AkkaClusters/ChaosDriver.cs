using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.AkkaClusters;

/// <summary>Runs tests/EndToEnd/ActorQuorum.Chaos.</summary>
internal static class ChaosDriver
{
    // The driver limits each of its waits, and then says what it was waiting for.
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(30);
    private static readonly string[] s_tools = ["unshare", "nsenter", "ip"];

    /// <summary>Returns a program in its own output directory. The test directory omits assemblies that ship with ASP.NET Core.</summary>
    public static string GetProgram(string folder, string project)
    {
        var binaries = new DirectoryInfo(AppContext.BaseDirectory);
        return Path.Combine(Repository.Root, folder, project, "bin", binaries.Parent!.Name, binaries.Name, project);
    }

    /// <summary>Skips the test on a machine without namespaces. A failed run keeps its folder, because no seed repeats a timing.</summary>
    public static async Task<(ScratchFolder Folder, string Output)> RunAsync(string command, params string[] arguments)
    {
        Skip.If(s_tools.Any(tool => CliProcess.Find(tool) is null), $"The test needs {string.Join(", ", s_tools)}.");
        var probe = await CliProcess.RunAsync(
            CliProcess.StartProgram("unshare", "--map-root-user", "--net", "--pid", "--mount-proc", "--kill-child", "true"));
        Skip.If(probe.ExitCode != 0, $"The test needs Linux namespaces: {probe.Errors}");

        var folder = new ScratchFolder();
        await using var run =
            CliProcess.StartLibrary(GetProgram("tests/EndToEnd", "ActorQuorum.Chaos"), folder.Path, [command, folder.Path, .. arguments]);
        (await run.WaitForExitAsync(s_timeout)).ShouldBe(0, $"The logs are in {folder.Path}. {run}");
        return (folder, run.Output);
    }
}
