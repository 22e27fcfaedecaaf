using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Commands.Snapshots;

/// <summary>Follows the steps in docs/reference/recovery.md for using solo and reset on a running node.</summary>
[Trait("Row", "CO-4")]
[Trait("Row", "CO-5")]
public sealed class SoloTests
{
    [Fact]
    [Trait("Length", "long")]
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
        (await CliProcess.RunAsync("recover", "-c", node.ConfigFile, "--yes")).Errors.ShouldContain("still has a quorum");

        var soloResult = await CliProcess.RunAsync("solo", "-c", node.ConfigFile, "--yes");
        soloResult.ExitCode.ShouldBe(0, $"{soloResult}\n{cluster.Describe()}");
        soloResult.Output.ShouldContain("certain   up to entry");
        soloResult.Output.ShouldContain($"{node.Name} now forms cluster ");
        await node.WriteAsync("k/mine", "1");
        await others[0].WriteAsync("k/after", "1");
        (await node.StatusAsync()).ShouldNotBeNull().RaftTerm.ShouldBeGreaterThan(term);
        (await node.GetAllAsync("k/", serializable: false)).Keys.ShouldBe(["k/before", "k/mine"], ignoreOrder: true);
        (await others[1].GetAllAsync("k/", serializable: false)).Keys.ShouldBe(["k/after", "k/before"], ignoreOrder: true);
        process.Output.ShouldContain($"{node.Name} has left cluster ");

        // The old cluster removes the node and then adds it as a new member.
        await others[0].ChangeMembersAsync("remove", node.Name);
        await others[0].ChangeMembersAsync("add", node.MemberArgument);
        await CliProcess.SucceedAsync("reset", "-c", node.ConfigFile, "--yes");
        await others[0].WaitForVotersAsync(3);
        (await node.GetAllAsync("k/", serializable: false)).Keys.ShouldBe(["k/after", "k/before"], ignoreOrder: true);
        await others[0].KillAsync();
        await node.WriteAsync("k/with-its-vote", "1");
        process.HasExited.ShouldBeFalse(process.ToString());

        // The nodes of both clusters keep connecting to each other, but each logs the refusal only once.
        foreach (var member in cluster.Nodes)
            CountLines(member, "(Cluster)").ShouldBeLessThanOrEqualTo(2, member.Process!.Output);
    }

    private static int CountLines(RealNode node, string text) =>
        node.Process!.Output.Split('\n').Count(line => line.Contains(text, StringComparison.Ordinal));
}
