namespace ActorQuorum.EndToEnd.Tests.Harness;

/// <summary>A running cluster of three nodes that all tests of a class share. A test that stops a node must restart it.</summary>
public sealed class ThreeNodes : IAsyncLifetime
{
    internal RealCluster Cluster { get; } = new(3, RealCluster.SteadyLeader);

    public Task InitializeAsync() => Cluster.StartAsync();

    public async Task DisposeAsync() => await Cluster.DisposeAsync();
}

/// <summary>The classes of this collection share one cluster. They stop no node, and each uses its own keys.</summary>
[CollectionDefinition(Name)]
public sealed class SharedCluster : ICollectionFixture<ThreeNodes>
{
    public const string Name = "shared cluster";
}

/// <summary>A single node that all tests of a class share.</summary>
public sealed class OneNode : IAsyncLifetime
{
    internal RealCluster Cluster { get; } = new(1);

    public Task InitializeAsync() => Cluster.StartAsync();

    public async Task DisposeAsync() => await Cluster.DisposeAsync();
}
