using ActorQuorum.Configuration;

namespace ActorQuorum.Tests.Node;

public sealed class RepairTests
{
    [Theory]
    [Trait("Length", "medium")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_repaired_node_has_the_data_of_the_others_and_votes_again(bool isLeader)
    {
        await using var cluster = await DiskCluster.StartAsync(3);
        var leader = await cluster.LeaderAsync();
        await leader.Store.PutAsync("key", "value").InTime();
        var node = isLeader ? leader : cluster.Nodes.First(other => other != leader);
        var other = cluster.Nodes.First(other => other != node);

        await node.RepairAsync().InTime();

        await Eventually.ShouldBeAsync(() => node.Status is { CanVote: true, Revision: 2 }, "the node has the data and can vote");
        await other.StopAsync().InTime();
        await cluster.LeaderAsync(cluster.Nodes.Where(running => running != other));
        await node.Store.PutAsync("key", "next").InTime();
        node.Completion.IsCompleted.ShouldBeFalse();
    }

    /// <summary>
    /// A node that has gone solo no longer belongs to its configured cluster, although that cluster may still be running.
    /// </summary>
    [Fact]
    public async Task A_repaired_node_stays_in_the_cluster_that_it_formed_alone()
    {
        await using var cluster = new DiskCluster(3);
        var node = await cluster.StartAsync("n1", change: _ => SoloOptions("n1"));
        await cluster.LeaderAsync();
        await node.Store.PutAsync("key", "value").InTime();
        await node.SoloAsync().InTime();
        var clusterId = node.Status.ClusterId;
        var members = await Retry.WhileAsync(
            () => node.AttachAsync(
                [new("n2", SoloOptions("n2").Members[0].PeerAddress), new("n3", SoloOptions("n3").Members[0].PeerAddress)]),
            QuorumError.NoLeader, QuorumError.ChangeInProgress);
        foreach (var name in new[] { "n2", "n3" })
            await cluster.StartAsync(
                name, change: _ => SoloOptions(name) with { Join = ClusterJoin.Find(SoloOptions(name), clusterId, members) });
        await Eventually.ShouldBeAsync(
            () => cluster.Nodes.All(each => each.Members.Count == 3 && each.Members.All(member => !member.IsLearner)),
            "all members are voters");
        var revision = node.Status.Revision;

        await node.RepairAsync().InTime();

        await Eventually.ShouldBeAsync(() => node.Status.CanVote && node.Status.Revision == revision, "the node has the data and can vote");
        node.Status.ClusterId.ShouldBe(clusterId);

        NodeOptions SoloOptions(string name) =>
            cluster.Options(name) with { Members = [.. cluster.Options(name).Members.Where(member => member.Name == name)] };
    }

    [Fact]
    public async Task A_repaired_node_without_a_disk_votes_again()
    {
        await using var cluster = await InMemoryCluster.StartAsync(3);
        var leader = await cluster.LeaderAsync();
        await leader.Store.PutAsync("key", "value").InTime();
        var node = cluster.Nodes.First(other => other != leader);
        await node.RepairAsync().InTime();
        await Eventually.ShouldBeAsync(() => node.Status is { CanVote: true, Revision: 2 }, "the node has the data and can vote");
    }

    [Fact]
    public async Task A_repaired_node_without_a_disk_does_not_found_a_cluster()
    {
        using var loggers = new RecordingLoggers();
        await using var cluster = new InMemoryCluster(1);
        var node = await cluster.StartAsync("n1", loggers: loggers);
        await cluster.LeaderAsync();

        await node.RepairAsync().InTime();

        loggers.Has("will not bootstrap a new one").ShouldBeTrue();
    }
}
