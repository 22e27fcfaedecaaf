using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Commands.Snapshots;

/// <summary>Follows the steps in docs/operate/recovery.md for using solo and reset on a running node.</summary>
[Trait("Row", "CO-4")]
[Trait("Row", "CO-5")]
public sealed class SoloTests
{
    [Fact]
    public async Task A_running_node_leaves_its_cluster_and_returns_after_a_reset()
    {
        await using var cluster = new RealCluster(3, RealCluster.SteadyLeader);
        await cluster.StartAsync();
        await cluster.Nodes[0].PutAsync("k/before", "1");
        var node = await cluster.LeaderAsync();
        RealNode[] others = [.. cluster.Nodes.Where(other => other != node)];
        var (process, term) = (node.Process!, (await node.StatusAsync())!.RaftTerm);

        // The command changes nothing without a confirmation. A running node of a cluster with other members cannot be reset.
        var unconfirmed = CliProcess.Start("solo", "-c", node.ConfigFile);
        unconfirmed.CloseInput();
        (await CliProcess.RunAsync(unconfirmed)).ShouldSatisfyAllConditions(
            result => result.ExitCode.ShouldBe(2),
            result => result.Output.ShouldContain("will leave its cluster permanently"),
            result => result.Errors.ShouldContain("--yes"));
        (await CliProcess.RunAsync("reset", "-c", node.ConfigFile, "--yes")).ShouldSatisfyAllConditions(
            refused => refused.ExitCode.ShouldBe(1),
            refused => refused.Errors.ShouldContain($"shares its cluster with other members ({others[0].Name}, {others[1].Name})"));
        (await CliProcess.RunAsync("recover", "-c", node.ConfigFile, "--yes")).Errors.ShouldContain("in use by another process");

        var soloResult = await CliProcess.RunAsync("solo", "-c", node.ConfigFile, "--yes");
        soloResult.ExitCode.ShouldBe(0, $"{soloResult}\n{cluster.Describe()}");
        soloResult.Output.ShouldContain("certain   up to entry");
        soloResult.Output.ShouldContain($"{node.Name} now forms cluster ");
        await WaitForWriteAsync(cluster, node, "k/mine");
        await WaitForWriteAsync(cluster, others[0], "k/after");
        (await node.StatusAsync()).ShouldNotBeNull().RaftTerm.ShouldBeGreaterThan(term);
        (await node.GetAllAsync("k/", serializable: false)).Keys.ShouldBe(["k/before", "k/mine"], ignoreOrder: true);
        (await others[1].GetAllAsync("k/", serializable: false)).Keys.ShouldBe(["k/after", "k/before"], ignoreOrder: true);
        process.Output.ShouldContain($"{node.Name} has left cluster ");

        // The old cluster removes the node and then adds it as a new member.
        await AssertSucceedsAsync("member", "remove", node.Name, "--endpoints", others[0].ClientAddress);
        await AssertSucceedsAsync(
            "member", "add", $"{node.Name}={node.PeerAddress},{node.ClientAddress}", "--endpoints", others[0].ClientAddress);
        await AssertSucceedsAsync("reset", "-c", node.ConfigFile, "--yes");
        await Eventually.HoldsAsync(
            "the node is a voter again",
            async () => (await CliProcess.RunAsync("member", "list", "-o", "json", "--endpoints", others[0].ClientAddress)).Output
                .Replace(" ", "", StringComparison.Ordinal).Split("\"voter\":true").Length - 1 == 3,
            cluster.Describe);
        (await node.GetAllAsync("k/", serializable: false)).Keys.ShouldBe(["k/after", "k/before"], ignoreOrder: true);
        await others[0].KillAsync();
        await WaitForWriteAsync(cluster, node, "k/with-its-vote");
        process.HasExited.ShouldBeFalse(process.ToString());

        // The nodes of both clusters keep connecting to each other, but each logs the refusal only once.
        foreach (var member in cluster.Nodes)
            CountLines(member, "(Cluster)").ShouldBeLessThanOrEqualTo(2, member.Process!.Output);
    }

    private static int CountLines(RealNode node, string text) =>
        node.Process!.Output.Split('\n').Count(line => line.Contains(text, StringComparison.Ordinal));

    private static async Task AssertSucceedsAsync(params string[] words)
    {
        var result = await CliProcess.RunAsync(words);
        result.ExitCode.ShouldBe(0, result.ToString());
    }

    private static Task WaitForWriteAsync(RealCluster cluster, RealNode node, string key) => Eventually.HoldsAsync(
        $"{node.Name} writes {key}",
        async () => (await CliProcess.RunAsync("put", key, "1", "--endpoints", node.ClientAddress, "--timeout", "2s")).ExitCode == 0,
        cluster.Describe);
}
