using ActorQuorum.Chaos.Faults;
using ActorQuorum.Chaos.Histories;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Tests.Common;
using Xunit.Abstractions;

namespace ActorQuorum.EndToEnd.Tests.AkkaClusters;

/// <summary>The short run of docs/cluster-proof.md.</summary>
public sealed class ChaosRunTests(ITestOutputHelper output)
{
    // The driver limits each of its five waits, and then says what it was waiting for.
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(30);
    private static readonly string[] s_tools = ["unshare", "nsenter", "ip"];

    [SkippableFact]
    public async Task Five_processes_stay_one_cluster_after_a_partition_with_a_lost_quorum_and_after_a_long_pause()
    {
        Skip.If(s_tools.Any(tool => CliProcess.Find(tool) is null), $"The test needs {string.Join(", ", s_tools)}.");
        var probe = await CliProcess.RunAsync(
            CliProcess.StartProgram("unshare", "--map-root-user", "--net", "--pid", "--mount-proc", "--kill-child", "true"));
        Skip.If(probe.ExitCode != 0, $"The test needs Linux namespaces: {probe.Errors}");

        // Run the program from its own output directory. The test directory omits assemblies that ship with ASP.NET Core.
        var binaries = new DirectoryInfo(AppContext.BaseDirectory);
        var program = Path.Combine(
            Repository.Root, "tests", "ActorQuorum.Chaos", "bin", binaries.Parent!.Name, binaries.Name, "ActorQuorum.Chaos");
        var folder = new ScratchFolder();
        await using var run = CliProcess.StartLibrary(program, folder.Path, "short", folder.Path, "1");

        // A failed run keeps its folder, because the seed does not repeat the timing.
        (await run.WaitForExitAsync(s_timeout)).ShouldBe(0, $"The journals and logs are in {folder.Path}. {run}");
        using (folder)
        {
            output.WriteLine(run.Output);
            var history = new JournalReader(Directory.GetDirectories(folder.Path).Single()).Read();
            history.All<Recovery>().Select(recovery => recovery.Kind).ShouldBe([FaultKind.QuorumLossAfterDecision, FaultKind.Pause]);
            history.All<Exit>().Count().ShouldBeGreaterThanOrEqualTo(2);
        }
    }
}
