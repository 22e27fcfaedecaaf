using System.Text.RegularExpressions;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Stopping;

/// <summary>The command <c>aq cluster</c> starts a process for each node.</summary>
public sealed partial class LocalClusterTests : IAsyncLifetime, IAsyncDisposable
{
    private readonly ScratchFolder _folder = new();
    private readonly int _basePort = FreePorts.BasePort();

    public Task InitializeAsync() => Task.CompletedTask;

    Task IAsyncLifetime.DisposeAsync() => DisposeAsync().AsTask();

    public async ValueTask DisposeAsync()
    {
        // The nodes of a killed cluster take a moment to exit, and a failed test may have left nodes running.
        if (OperatingSystem.IsLinux())
        {
            foreach (var processId in RunningProcesses.FindByCommandLine(_folder.Path)) Signals.Send(processId, Signals.Kill);
            await Poll.UntilAsync("no process uses the folder", () => RunningProcesses.FindByCommandLine(_folder.Path).Length == 0);
        }

        _folder.Dispose();
    }

    [SkippableFact]
    public async Task A_killed_cluster_leaves_no_nodes_running()
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "The test needs Linux's /proc.");
        await using var cluster = await StartAsync();
        await Poll.UntilAsync("all have started", () => RunningProcesses.FindByCommandLine(_folder.Path).Length == 4);

        cluster.Kill();

        await cluster.WaitForExitAsync();
        await Poll.UntilAsync("no process is left", () => RunningProcesses.FindByCommandLine(_folder.Path).Length == 0);
    }

    [SkippableTheory]
    [InlineData(Signals.Interrupt)]
    [InlineData(Signals.Terminate)]
    public async Task A_signal_stops_all_nodes(int signal)
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "The test needs Linux's /proc.");
        await using var cluster = await StartAsync();

        Signals.Send(cluster.Id, signal);

        (await cluster.WaitForExitAsync()).ShouldBe(0);
        RunningProcesses.FindByCommandLine(_folder.Path).ShouldBeEmpty();
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_node_can_be_killed_and_started_again_and_q_stops_all_nodes()
    {
        await using var cluster = await StartAsync();

        (await RequestAsync("kill", "n2")).ExitCode.ShouldBe(0);

        await cluster.WaitForOutputAsync("n2 has exited (killed)");
        (await RequestAsync("kill", "n2")).Errors.ShouldBe("aq: n2 is not running.");
        (await RequestAsync("kill", "n9")).Errors.ShouldBe("aq: the cluster has no node 'n9'. Its nodes are n1, n2, n3.");
        var words = RestartCommand().Match(cluster.Output).Groups[1].Value.Split(' ');
        (await CliProcess.RunAsync(CliProcess.StartProgram(words[0], words[1..]))).ExitCode.ShouldBe(0);
        await Poll.UntilAsync(
            "n2 is back",
            () => cluster.Output[cluster.Output.IndexOf("n2 has exited", StringComparison.Ordinal)..]
                .Contains("n2 follows", StringComparison.Ordinal),
            cluster.ToString);
        (await RequestAsync("start", "n2")).Errors.ShouldBe("aq: n2 is still running.");
        await ShouldReportPortInUseAsync();

        await Poll.UntilAsync("n2 serves again", () => cluster.Output.Split("n2 serving clients").Length > 2, cluster.ToString);
        cluster.Type("q");

        (await cluster.WaitForExitAsync()).ShouldBe(0);
        foreach (var name in (string[])["n1", "n2", "n3"]) cluster.Output.ShouldContain($"{name} stopped", customMessage: cluster.Output);
        var larger = await CliProcess.RunAsync("cluster", "--data-dir", _folder.Path, "--nodes", "5");
        larger.ExitCode.ShouldBe(2);
        larger.Errors.ShouldContain("already contains a cluster with 3 nodes");
    }

    [Fact]
    public async Task Kill_without_a_running_cluster_is_an_error()
    {
        var refused = await RequestAsync("kill", "n1");
        refused.ExitCode.ShouldBe(1);
        refused.Errors.ShouldStartWith("aq: `aq cluster` is not running in ");
    }

    private async Task ShouldReportPortInUseAsync()
    {
        using var other = new ScratchFolder();
        var second = await CliProcess.RunAsync("cluster", "--data-dir", other.Path, "--base-port", $"{_basePort}");
        second.ExitCode.ShouldBe(1);
        second.Errors.ShouldContain($"port {_basePort + 1} (clients of n1) is in use");
        second.Errors.ShouldContain("--base-port");
        second.Errors.ShouldNotContain("\n");
        if (OperatingSystem.IsLinux()) RunningProcesses.FindByCommandLine(other.Path).ShouldBeEmpty("no node is left running");
    }

    private Task<CliProcess> RequestAsync(string verb, string node) =>
        CliProcess.RunAsync("cluster", verb, node, "--data-dir", _folder.Path);

    private async Task<CliProcess> StartAsync()
    {
        var cluster = CliProcess.Start("cluster", "--data-dir", _folder.Path, "--base-port", $"{_basePort}");
        await cluster.WaitForOutputAsync("→ Leader");
        foreach (var name in (string[])["n1", "n2", "n3"]) await cluster.WaitForOutputAsync($"{name} serving clients");
        return cluster;
    }

    [GeneratedRegex("n2 has exited .*Start it again with: (.*)")]
    private static partial Regex RestartCommand();
}
