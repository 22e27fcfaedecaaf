using System.Globalization;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Clusters;

public sealed class EndpointActorTests
{
    private const int Writes = 20;

    [Fact]
    public async Task Without_lanes_a_cluster_fails_over_through_the_endpoint_actors()
    {
        await using var cluster = new RealCluster(3, "actorquorum.peers.lanes = off");
        await cluster.StartAsync();
        foreach (var node in cluster.Nodes) await node.WaitForVoteAsync();
        var first = await cluster.LeaderAsync();
        await first.WriteAsync("before", "1");

        await first.KillAsync();
        var second = await cluster.LeaderAsync();
        for (var i = 0; i < Writes; i++) await second.WriteAsync($"after{i}", "2");

        foreach (var node in cluster.Running)
        {
            (await node.ReadAsync("before")).ShouldBe("1");
            (await CountMessagesAsync(node, "lane")).ShouldBe(0);

            // With one member down, each write needs an append and its acknowledgement between the other two.
            (await CountMessagesAsync(node, "endpoint")).ShouldBeGreaterThanOrEqualTo(2 * Writes);
        }

        // A member with lanes works with the others, and shows that the count can rise.
        first.Start("--set", "peers.lanes=on");
        await first.WaitForValueAsync("after0", "2");
        (await CountMessagesAsync(first, "lane")).ShouldBeGreaterThan(0);
    }

    private static async Task<long> CountMessagesAsync(RealNode node, string path)
    {
        using var http = new HttpClient();
        var metrics = await http.GetStringAsync(new Uri($"http://{node.ClientAddress}/metrics"));
        return metrics.Split('\n').Where(line => line.StartsWith($"actorquorum_peer_{path}_messages_total{{", StringComparison.Ordinal))
            .Sum(line => long.Parse(line.Split(' ')[^1], CultureInfo.InvariantCulture));
    }
}
