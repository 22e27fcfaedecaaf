using ActorQuorum.Stores;

namespace ActorQuorum.AkkaHosting.Tests.Persistence;

/// <summary>One node for many tests. Each test has its own key prefix.</summary>
[CollectionDefinition(nameof(SharedNode))]
public sealed class SharedNode : IAsyncLifetime, ICollectionFixture<SharedNode>
{
    private InMemoryCluster _cluster = null!;

    public QuorumNode Node => _cluster["n1"];

    public QuorumStore Store => Node.Store;

    public async Task InitializeAsync() => _cluster = await InMemoryCluster.StartAsync(1);

    public async Task DisposeAsync() => await _cluster.DisposeAsync();
}
