using System.Globalization;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Clusters;

[Trait("Row", "CO-2")]
[Trait("Row", "RN-5")]
public sealed class KillingTests
{
    private const int WriterCount = 4;
    private const int WritesBetweenKills = 50;

    private static int Kills => int.TryParse(
        Environment.GetEnvironmentVariable("ACTORQUORUM_E2E_KILLS"), NumberStyles.None, CultureInfo.InvariantCulture, out var kills)
        ? kills
        : 3;

    [Fact]
    public async Task No_acknowledged_write_is_lost_when_leaders_and_then_all_nodes_are_killed_under_load()
    {
        await using var cluster = new RealCluster(3);
        await cluster.StartAsync();
        var writers = new Writers(cluster);
        using var stop = new CancellationTokenSource();
        var writing = writers.RunAsync(WriterCount, stop.Token);

        for (var round = 0; round < Kills; round++)
        {
            await WaitForProgressAsync(writers, cluster);
            var leader = await cluster.LeaderAsync();
            await leader.KillAsync();
            await WaitForProgressAsync(writers, cluster);
            leader.Start();
        }

        await WaitForProgressAsync(writers, cluster);
        foreach (var node in cluster.Nodes)
            node.Process!.Kill();
        await stop.CancelAsync();
        await writing;
        foreach (var node in cluster.Nodes)
            await node.KillAsync();

        await cluster.StartAsync();
        await AssertNoWriteLostAsync(cluster, writers);
    }

    private static async Task<bool> HasKeysAsync(RealNode node, IReadOnlyDictionary<string, string> expected)
    {
        var actual = await node.GetAllAsync("w/", serializable: true);
        return actual.Count == expected.Count && expected.All(pair => actual.GetValueOrDefault(pair.Key) == pair.Value);
    }

    private static Task WaitForProgressAsync(Writers writers, RealCluster cluster)
    {
        var before = writers.Acknowledged.Count;
        return Poll.UntilAsync(
            "writes continue", () => writers.Acknowledged.Count >= before + WritesBetweenKills, () => $"{writers}\n{cluster.Describe()}");
    }

    private static async Task AssertNoWriteLostAsync(RealCluster cluster, Writers writers)
    {
        // A linearizable read from the leader includes all acknowledged writes. The followers only need to catch up with it.
        var expected = await (await cluster.LeaderAsync()).GetAllAsync("w/", serializable: false);
        writers.Acknowledged.Where(write => expected.GetValueOrDefault(write.Key) != write.Value).ShouldBeEmpty($"lost; {writers}");
        writers.Refused.Where(write => expected.ContainsKey(write.Key)).ShouldBeEmpty("a refused write took effect");

        foreach (var node in cluster.Nodes)
            await Poll.UntilAsync($"{node.Name} catches up", () => HasKeysAsync(node, expected), cluster.Describe);
    }
}
