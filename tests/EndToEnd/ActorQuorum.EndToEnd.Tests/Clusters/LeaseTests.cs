using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Clusters;

public sealed class LeaseTests
{
    private const string Renewed = "keepalived with TTL(8)";

    [Fact]
    public async Task A_lease_outlives_the_leader_while_it_is_renewed_and_expires_afterwards()
    {
        await using var cluster = new RealCluster(3);
        await cluster.StartAsync();
        var granted = await AqAsync(cluster, "lease", "grant", "8s");
        var id = granted.Split(' ')[1];
        await using var keeper = CliProcess.Start(["lease", "keep-alive", id, "--endpoints", cluster.Endpoints]);
        await keeper.WaitForOutputAsync(Renewed);
        (await AqAsync(cluster, "put", "held", "yes", "--lease", id)).Trim().ShouldBe("OK");
        (await AqAsync(cluster, "lease", "show", id, "--keys")).ShouldContain("attached keys([held])");

        await (await cluster.LeaderAsync()).KillAsync();
        await Poll.UntilAsync(
            "the lease is renewed for longer than its TTL", () => Task.FromResult(keeper.Output.Split(Renewed).Length > 4));
        var survivor = cluster.Running.First();
        (await survivor.GetAsync("held")).ShouldBe("yes");

        keeper.Kill();
        await Poll.UntilAsync("the key is gone", async () => await survivor.GetAsync("held") is null);
        (await AqAsync(cluster, "lease", "show", id)).ShouldContain("already expired");
    }

    private static async Task<string> AqAsync(RealCluster cluster, params string[] words) =>
        (await CliProcess.RunAsync([.. words, "--endpoints", cluster.Endpoints])).Output;
}
