using ActorQuorum.Platform.Threads;

namespace ActorQuorum.Node.Instances;

/// <summary>
/// The hook through which the TestKit's deterministic simulation supplies the actors, the disk and the network of each
/// <see cref="QuorumNode"/> that a simulated application starts. The node finds it in the ambient scheduling context.
/// </summary>
internal interface INodeSimulator
{
    RaftInstance StartInstance(NodeLifetimeServices services, Action onRoleChanged);
}

/// <summary>The real or simulated runtime of a <see cref="RaftInstance"/>'s actors. Disposing it terminates them.</summary>
internal interface IInstanceEnvironment : IAsyncDisposable
{
    ActorLifetime Lifetime { get; }

    /// <summary>Stops sending and accepting messages.</summary>
    void Disconnect();
}
