using ActorQuorum.Node;
using ActorQuorum.Replicas;
using ActorQuorum.Stores;

namespace ActorQuorum.AkkaHosting.Nodes;

/// <summary>
/// The part of <see cref="QuorumNode"/> that quorum singletons (actors that run only on the Raft leader) depend on, so that tests can
/// substitute the node. See <see cref="QuorumNode"/> for the members.
/// </summary>
internal interface ISingletonNode
{
    QuorumStore Store { get; }

    NodeStatus Status { get; }

    bool IsStopped { get; }

    /// <summary>How long a new leader waits before it starts leader-only work, so that its predecessor has stopped.</summary>
    TimeSpan SuccessorWorkDelay { get; }

    Task WhileLeadingAsync(Func<NodeRole, CancellationToken, Task> work, CancellationToken cancellationToken);

    Task<DebugReport> InspectAsync(CancellationToken cancellationToken);

    /// <summary>Transfers leadership to <paramref name="successor"/>, or by default to the most up-to-date follower.</summary>
    Task<bool> HandOverAsync(TimeSpan timeout, MemberId successor = default);
}

/// <summary>Adapts a real <see cref="QuorumNode"/> to <see cref="ISingletonNode"/>.</summary>
internal sealed class SingletonNode(QuorumNode node) : ISingletonNode
{
    public QuorumStore Store => node.Store;

    public NodeStatus Status => node.Status;

    public bool IsStopped => node.Completion.IsCompleted;

    public TimeSpan SuccessorWorkDelay => node.SuccessorWorkDelay;

    public Task WhileLeadingAsync(Func<NodeRole, CancellationToken, Task> work, CancellationToken cancellationToken) =>
        node.WhileLeadingAsync(work, cancellationToken);

    public Task<DebugReport> InspectAsync(CancellationToken cancellationToken) => node.InspectAsync(cancellationToken);

    public Task<bool> HandOverAsync(TimeSpan timeout, MemberId successor = default) =>
        ((IServedNode)node).HandOverAsync(successor, timeout);
}
