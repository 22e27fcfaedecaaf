using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Commands.Snapshots;

public sealed class AutomaticBackupTests : IDisposable
{
    private readonly ScratchFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [SkippableFact]
    [Trait("Length", "medium")]
    public async Task The_copy_that_the_command_made_restores_a_cluster_that_lost_all_members()
    {
        Skip.If(OperatingSystem.IsWindows(), "The command is a shell script.");
        var (copy, gate) = (Path.Combine(_folder.Path, "copy"), Path.Combine(_folder.Path, "reachable"));
        var upload = _folder.Write("upload", $"#!/bin/sh\ntest -e '{gate}' && cp \"$1\" '{copy}'.$$ && mv '{copy}'.$$ '{copy}'\n");
        if (!OperatingSystem.IsWindows()) File.SetUnixFileMode(upload, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        var settings = $"actorquorum.backup {{ directory = \"{_folder.Path}/local\", period = 1s, keep = 2, command = \"{upload}\" }}\n";
        await using var cluster = new RealCluster(3, RealCluster.SteadyLeader + settings);
        await cluster.StartAsync();
        await cluster.Nodes[0].WriteAsync("before", "1");

        await Poll.UntilAsync("the doctor reports the command", async () =>
            (await CliProcess.RunAsync("doctor", "--endpoints", cluster.Endpoints)).Output.Contains("backup.command failed for"));
        await File.WriteAllTextAsync(gate, "");
        await Poll.UntilAsync("a copy has the key", async () =>
            (await CliProcess.RunAsync("snapshot", "status", copy)).Output.Contains("keys      1"));
        foreach (var node in cluster.Nodes) await node.KillAsync();
        foreach (var node in cluster.Nodes) Directory.Delete(node.DataDirectory, recursive: true);

        foreach (var node in cluster.Nodes)
            await CliProcess.SucceedAsync("snapshot", "restore", copy, "-c", node.ConfigFile, "--all-members");
        await cluster.StartAsync();
        (await cluster.Nodes[2].ReadAsync("before")).ShouldBe("1");
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task The_others_report_it_when_the_only_member_with_backups_is_replaced()
    {
        await using var cluster = new RealCluster(3, RealCluster.SteadyLeader);
        var taker = cluster.Nodes[0];
        var plain = await File.ReadAllTextAsync(taker.ConfigFile);
        await File.AppendAllTextAsync(taker.ConfigFile, $"\nactorquorum.backup.directory = \"{_folder.Path.Replace('\\', '/')}\"\n");
        await cluster.StartAsync();
        var notes = cluster.Nodes.Skip(1).Select(node => Path.Combine(node.DataDirectory, "backups-expected")).ToList();
        await Poll.UntilAsync("the others know of the backups", () => notes.TrueForAll(File.Exists));

        await taker.KillAsync();
        Directory.Delete(taker.DataDirectory, recursive: true);
        await File.WriteAllTextAsync(taker.ConfigFile, plain);
        taker.Start();

        await Poll.UntilAsync("both report it", async () => await CountReportsAsync() == 2, cluster.Describe);
        notes.ForEach(File.Delete);
        await Poll.UntilAsync("the problem is gone", async () => await CountReportsAsync() == 0, cluster.Describe);

        async Task<int?> CountReportsAsync() =>
            (await cluster.Nodes[1].StatusAsync())?.Problems.Count(problem => problem.Kind == "backups-ended");
    }

    [SkippableFact]
    public async Task A_snapshot_goes_through_a_pipe_and_a_closed_pipe_is_an_error()
    {
        Skip.If(CliProcess.Find("bash") is null || OperatingSystem.IsWindows(), "It needs bash.");
        await using var cluster = new RealCluster(1);
        await cluster.StartAsync();
        await cluster.Nodes[0].WriteAsync("key", new string('v', 1 << 20));
        var file = Path.Combine(_folder.Path, "piped.snap");
        var save = $"set -o pipefail; dotnet '{CliProcess.Library}' snapshot save - --endpoints {cluster.Endpoints}";

        await CliProcess.StartProgram("bash", "-c", $"{save} | cat > '{file}'").ShouldSucceedAsync();
        await CliProcess.StartProgram("bash", "-c", $"{{ {save}; echo tail; }} > '{file}.longer'").ShouldSucceedAsync();
        var cut = await CliProcess.RunAsync(CliProcess.StartProgram("bash", "-c", $"{save} | true"));
        var mixed = await CliProcess.RunAsync(CliProcess.StartProgram("bash", "-c", $"{save} > '{file}.mixed' 2>&1"));

        if (mixed.ExitCode == 0) await CliProcess.SucceedAsync("snapshot", "status", $"{file}.mixed");
        if (OperatingSystem.IsLinux()) (await File.ReadAllTextAsync($"{file}.mixed")).ShouldContain("redirect standard error");
        (await CliProcess.SucceedAsync("snapshot", "status", file)).Output.ShouldContain("keys      1");
        (await File.ReadAllTextAsync($"{file}.longer")).ShouldEndWith("tail\n");
        (cut.ExitCode, cut.Errors.Contains("cannot write the snapshot")).ShouldBe((1, true), cut.ToString());
    }
}
