using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Commands.Snapshots;

public sealed class DirectoryOwnerTests
{
    [SkippableFact]
    public async Task Root_cannot_leave_its_files_in_the_data_directory_of_another_user()
    {
        Skip.IfNot(OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess, "The test needs root on Linux.");
        await using var cluster = new RealCluster(1);
        var node = cluster.Nodes[0];
        await cluster.StartAsync();
        await node.WriteAsync("k", "v");
        await node.KillAsync();
        await CliProcess.StartProgram("chown", "-R", "65534", node.DataDirectory).ShouldSucceedAsync();
        string[][] commands =
        [
            ["snapshot", "save", Path.Combine(cluster.Folder, "backup.snap"), "--offline"], ["recover", "--yes"], ["solo", "--yes"],
            ["reset", "--yes"],
        ];

        foreach (var command in commands)
        {
            var run = await CliProcess.RunAsync([.. command, "-c", node.ConfigFile]);

            run.ExitCode.ShouldBe(1, run.ToString());
            run.Errors.ShouldContain("sudo -u '#65534'");
            (await CliProcess.StartProgram("find", node.DataDirectory, "-user", "0").ShouldSucceedAsync()).Output.ShouldBeEmpty();
        }
    }
}
