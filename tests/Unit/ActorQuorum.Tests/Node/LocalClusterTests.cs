namespace ActorQuorum.Tests.Node;

/// <summary>Nodes that need no file, port or settings.</summary>
public sealed class LocalClusterTests : IDisposable
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(45);

    private readonly ScratchFolder _directory = ScratchFolder.InTemp();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task One_call_starts_a_node_that_is_the_leader()
    {
        await using var node = await QuorumNode.StartLocalAsync();
        node.Role.ShouldBe(Role.Leader);
        await node.Store.PutAsync("greeting", "hello");
        (await node.Store.GetAsync("greeting"))!.Value.ToString().ShouldBe("hello");
    }

    [Fact]
    public async Task A_node_with_a_directory_keeps_its_data()
    {
        await using (var node = await QuorumNode.StartLocalAsync(dataDirectory: _directory.Path))
            await node.Store.PutAsync("greeting", "hello");

        await using var next = await QuorumNode.StartLocalAsync(dataDirectory: _directory.Path);
        (await next.Store.GetAsync("greeting"))!.Value.ToString().ShouldBe("hello");
        var error = await Should.ThrowAsync<IOException>(() => QuorumNode.StartLocalAsync(dataDirectory: _directory.Path));
        error.Message.ShouldContain(_directory.Path);
        error.Message.ShouldContain("in use by another");
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task When_the_leader_stops_the_others_continue()
    {
        await using var cluster = await LocalCluster.StartAsync(3);
        var leader = await cluster.LeaderAsync().WaitAsync(s_timeout);
        await leader.Store.PutAsync("greeting", "hello");

        await leader.StopAsync();

        var next = await cluster.LeaderAsync().WaitAsync(s_timeout);
        next.ShouldNotBe(leader);
        (await next.Store.GetAsync("greeting"))!.Value.ToString().ShouldBe("hello");
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task Two_clusters_in_one_process_are_isolated()
    {
        await using var one = await LocalCluster.StartAsync(3);
        await using var other = await LocalCluster.StartAsync(3);
        await one.Nodes[0].Store.PutAsync("greeting", "hello");
        foreach (var node in other.Nodes) (await node.Store.GetAsync("greeting")).ShouldBeNull();
    }

    [Fact]
    public async Task A_cluster_without_running_nodes_has_no_leader()
    {
        await using var cluster = await LocalCluster.StartAsync(1);
        await cluster.Nodes[0].StopAsync();
        await Should.ThrowAsync<InvalidOperationException>(() => cluster.LeaderAsync().WaitAsync(s_timeout));
    }
}
