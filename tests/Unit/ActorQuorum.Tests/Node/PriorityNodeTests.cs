using ActorQuorum.Configuration;
using Microsoft.Extensions.Configuration;

namespace ActorQuorum.Tests.Node;

public sealed class PriorityNodeTests
{
    [Fact]
    [Trait("Length", "medium")]
    public async Task A_node_takes_over_after_a_restart_with_a_higher_priority_in_its_file()
    {
        using var files = ScratchFolder.InTemp();
        await using var cluster = new DiskCluster(3);
        files.Write("cluster.conf", ClusterSettings.Format("priorities", cluster.Members));
        foreach (var member in cluster.Members) await StartAsync(member.Name, priority: 0);

        var leader = await cluster.LeaderAsync();
        await Eventually.ShouldBeAsync(() => cluster.Nodes.All(node => node.Status.CanVote), "all members can vote");
        var name = cluster.Nodes.First(node => node != leader).Status.Self.Name;
        await cluster.StopAsync(name);
        var preferred = await StartAsync(name, priority: 5);
        await Eventually.ShouldBeAsync(() => preferred.Role == Role.Leader, "the node with the higher priority leads");

        Task<QuorumNode> StartAsync(string node, int priority)
        {
            var path = files.Write($"{node}.conf", $"include \"cluster.conf\"\nactorquorum.election.priority = {priority}");
            var options = NodeOptionsReader.Load(path, node);
            return cluster.StartAsync(node, change: given => options with { DataDirectory = given.DataDirectory });
        }
    }

    [Fact]
    public void The_priority_can_come_from_any_configuration_source()
    {
        var configuration = new ConfigurationBuilder().AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["actorquorum:node:name"] = "n1",
            ["actorquorum:cluster:id"] = "priorities",
            ["actorquorum:cluster:members:n1:peer"] = "127.0.0.1:1",
            ["actorquorum:cluster:members:n1:client"] = "127.0.0.1:2",
            ["actorquorum:election:priority"] = "100",
        }).Build();
        NodeOptionsReader.Read(configuration).Election.Priority.ShouldBe(100);
    }

    [Fact]
    public void An_unset_variable_leaves_the_default_priority()
    {
        using var files = ScratchFolder.InTemp();
        var path = files.Write("n1.conf", """
            actorquorum.cluster { id = priorities, members.n1 { peer = "127.0.0.1:1", client = "127.0.0.1:2" } }
            actorquorum.election.priority = ${?PRIORITY_THAT_IS_NOT_SET}
            """);
        NodeOptionsReader.Load(path, "n1").Election.Priority.ShouldBe(1);
    }

    [Theory]
    [InlineData(-1)]
    [InlineData(101)]
    public void The_options_reject_a_priority_out_of_range(int priority) =>
        Should.Throw<ArgumentOutOfRangeException>(() => new ElectionOptions { Priority = priority })
            .Message.ShouldStartWith("Election.Priority must be from 0 to 100.");
}
