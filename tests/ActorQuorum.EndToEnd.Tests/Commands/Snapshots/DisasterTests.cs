using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Commands.Snapshots;

/// <summary>Follows the steps in docs/operate/recovery.md for recovering from a lost majority.</summary>
[Trait("Row", "CO-4")]
[Trait("Row", "CO-5")]
public sealed class DisasterTests
{
    [Fact]
    public async Task A_cluster_that_lost_its_majority_is_rebuilt_from_the_remaining_node()
    {
        await using var cluster = new RealCluster(3);
        await cluster.StartAsync();
        await cluster.Nodes[0].PutAsync("before", "1");
        var survivor = await cluster.LeaderAsync();
        var other = cluster.Nodes.First(node => node != survivor);
        foreach (var node in cluster.Nodes) await node.KillAsync();

        await AssertSucceedsAsync("recover", "-c", survivor.ConfigFile, "--yes");
        survivor.Start();
        await WaitForWriteAsync(cluster, survivor, "alone");
        var addResult = await CliProcess.RunAsync("member", "add", ToMemberArgument(other), "--endpoints", survivor.ClientAddress);
        addResult.ExitCode.ShouldBe(0, $"{addResult}\n{cluster.Describe()}");
        var joinWithoutReset = await CliProcess.RunAsync("run", "-c", other.ConfigFile, "--join", survivor.ClientAddress);
        (joinWithoutReset.ExitCode, joinWithoutReset.Errors.Contains("aq reset", StringComparison.Ordinal))
            .ShouldBe((1, true), joinWithoutReset.ToString());
        await AssertSucceedsAsync("reset", "-c", other.ConfigFile, "--yes");

        // Without --join, a reset node waits and prints what to do.
        other.Start();
        await other.Process!.WaitForOutputAsync("was reset: it is waiting to rejoin its cluster");
        await other.KillAsync();
        other.Start("--join", survivor.ClientAddress);
        await WaitForVotersAsync(cluster, survivor, 2);
        (await other.GetAsync("alone")).ShouldBe("1");
        (await other.GetAsync("before", serializable: true)).ShouldBe("1");

        // Writes need both voters. The restarted node does not need --join again.
        await other.KillAsync();
        other.Start();
        await WaitForWriteAsync(cluster, other, "after");
        (await survivor.GetAsync("after")).ShouldBe("1");
    }

    [Fact]
    public async Task A_reset_founder_does_not_form_a_second_cluster()
    {
        await using var cluster = new RealCluster(1);
        await cluster.StartAsync();
        var founder = cluster.Nodes[0];
        await founder.PutAsync("before", "1");
        for (var joined = 0; joined < 2; joined++)
        {
            var newcomer = cluster.CreateNewcomer();

            // Retry, because the promotion of the previous member may still be in progress.
            await Eventually.HoldsAsync(
                $"{newcomer.Name} is added",
                async () => (await CliProcess.RunAsync("member", "add", ToMemberArgument(newcomer), "--endpoints", founder.ClientAddress))
                    .ExitCode == 0,
                cluster.Describe);
            newcomer.Start("--join", founder.ClientAddress);
            await WaitForVotersAsync(cluster, founder, cluster.Nodes.Count);
        }

        foreach (var node in cluster.Nodes) await node.KillAsync();
        await AssertSucceedsAsync("reset", "-c", founder.ConfigFile, "--yes");
        founder.Start();
        await founder.Process!.WaitForOutputAsync("serving clients");
        var written = await CliProcess.RunAsync("put", "second", "1", "--endpoints", founder.ClientAddress, "--timeout", "2s");
        written.ExitCode.ShouldBeOneOf([3, 4], written.ToString());

        foreach (var node in cluster.Nodes.Skip(1)) node.Start();
        await WaitForWriteAsync(cluster, cluster.Nodes[1], "meanwhile");
        await Eventually.HoldsAsync(
            "the founder has caught up", async () => await founder.GetAsync("meanwhile", serializable: true) == "1", cluster.Describe);
        (await founder.GetAsync("before")).ShouldBe("1");
        await cluster.Nodes[1].KillAsync();
        await WaitForWriteAsync(cluster, founder, "with its vote");
    }

    private static string ToMemberArgument(RealNode node) => $"{node.Name}={node.PeerAddress},{node.ClientAddress}";

    private static async Task AssertSucceedsAsync(params string[] words)
    {
        var result = await CliProcess.RunAsync(words);
        result.ExitCode.ShouldBe(0, result.ToString());
    }

    private static Task WaitForWriteAsync(RealCluster cluster, RealNode node, string key) => Eventually.HoldsAsync(
        $"{node.Name} writes {key}",
        async () => (await CliProcess.RunAsync("put", key, "1", "--endpoints", node.ClientAddress, "--timeout", "2s")).ExitCode == 0,
        cluster.Describe);

    private static Task WaitForVotersAsync(RealCluster cluster, RealNode node, int voters) => Eventually.HoldsAsync(
        $"there are {voters} voters",
        async () =>
        {
            var result = await CliProcess.RunAsync("member", "list", "-o", "json", "--endpoints", node.ClientAddress);
            return result.ExitCode == 0
                && result.Output.Replace(" ", "", StringComparison.Ordinal).Split("\"voter\":true").Length - 1 == voters;
        },
        cluster.Describe);
}
