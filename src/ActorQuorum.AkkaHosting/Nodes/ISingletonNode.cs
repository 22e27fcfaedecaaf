using ActorQuorum.Node;
using ActorQuorum.Replicas;
using ActorQuorum.Stores;

namespace ActorQuorum.AkkaHosting.Nodes;

/// <summary>The node that hosts quorum singletons. The members are those of <see cref="QuorumNode"/>.</summary>
internal interface ISingletonNode
{
    QuorumStore Store { get; }

    NodeStatus Status { get; }

    bool IsStopped { get; }

    TimeSpan SuccessorWorkDelay { get; }

    Task WhileLeadingAsync(Func<NodeRole, CancellationToken, Task> work, CancellationToken cancellationToken);

    Task<DebugReport> InspectAsync(CancellationToken cancellationToken);

    /// <summary>Hands over to <paramref name="successor"/>, or to the most up-to-date follower by default.</summary>
    Task<bool> HandOverAsync(TimeSpan timeout, MemberId successor = default);
}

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
