using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Commands;

/// <summary>Follows the advice that commands and nodes print. A shell runs each printed command line.</summary>
public sealed class AdviceTests
{
    [Fact]
    [Trait("Length", "long")]
    public async Task The_advice_of_a_restore_and_of_a_refused_join_rebuilds_the_cluster()
    {
        await using var cluster = new RealCluster(1);
        var (founder, backup) = (cluster.Nodes[0], Path.Combine(cluster.Folder, "b.snap"));

        // These commands start before any node listens.
        await using var status = CliProcess.Start("status", "--endpoints", founder.ClientAddress, "--timeout", "90s");
        await using var put = CliProcess.Start("put", "k", "v", "--endpoints", founder.ClientAddress, "--timeout", "90s");
        founder.Start();
        (await put.WaitForExitAsync()).ShouldBe(0, put.ToString());
        await status.WaitForExitAsync();
        status.Output.ShouldNotContain("refused");
        await CliProcess.SucceedAsync("snapshot", "save", backup, "--endpoints", founder.ClientAddress);
        await founder.KillAsync();

        var restored = await CliProcess.SucceedAsync(
            "snapshot", "restore", backup, "-c", Path.Combine(cluster.Folder, "cluster.conf"), "-n", "n1",
            "--data-dir", Path.Combine(cluster.Folder, "it's $restored"));
        await using var node = Follow(restored.Output.Split('\n')[^1]);
        await node.WaitForOutputAsync("serving clients");
        (await CliProcess.SucceedAsync("get", "k", "--endpoints", founder.ClientAddress)).Output.ShouldBe("k\nv");

        // The second member is first started as an initial member, with both members in its file.
        var newcomer = cluster.CreateNewcomer();
        await File.AppendAllTextAsync(newcomer.ConfigFile, RealCluster.MembersConfig("e2e", [founder]));
        await newcomer.Start().WaitForOutputAsync("restart it with --join");
        await newcomer.KillAsync();
        var refused = await CliProcess.RunAsync(newcomer.Start("--join", founder.ClientAddress));

        // The operator mistypes its peer address.
        var mistyped = cluster.CreateNewcomer().PeerAddress;
        await Follow(refused.Errors.Split("Add it first: ")[1].Replace(newcomer.PeerAddress, mistyped)).ShouldSucceedAsync();
        refused = await CliProcess.RunAsync(newcomer.Start("--join", founder.ClientAddress));
        await Follow(refused.Errors.Split("or run: ")[1]).ShouldSucceedAsync();
        newcomer.Start("--join", founder.ClientAddress);
        await Poll.UntilAsync("n2 has the data", async () => await newcomer.GetAsync("k") == "v", cluster.Describe);
    }

    private static CliProcess Follow(string command) =>
        CliProcess.StartProgram("bash", "-c", $"PATH='{AppContext.BaseDirectory}':$PATH; exec {command}");
}
