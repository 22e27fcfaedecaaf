using System.Runtime.CompilerServices;
using ActorQuorum.AkkaHosting.Nodes;
using ActorQuorum.Node;
using ActorQuorum.Node.Instances;
using ActorQuorum.Replicas;
using ActorQuorum.RoleScripting;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.AkkaHosting.Tests.Simulation;

/// <summary>Takes the place of a <see cref="QuorumNode"/> in front of the actors of a simulated node.</summary>
internal sealed class SimulatedSingletonNode(SimulatedNode node, QuorumStore store, TimeProvider time) : ISingletonNode
{
    private static readonly TimeSpan s_handOverInterval = TimeSpan.FromMilliseconds(100);

    private readonly RaftActors _actors = node.Actors!;

    public QuorumStore Store => store;

    public NodeStatus Status => _actors.View.Status;

    public bool IsStopped => node.Actors != _actors;

    public TimeSpan SuccessorWorkDelay => LeaderDelay.For(_actors.View.MaxMemberCount, node.ElectionTimeout);

    public Task WhileLeadingAsync(Func<NodeRole, CancellationToken, Task> work, CancellationToken cancellationToken) =>
        new LeaderWork(work, () => SuccessorWorkDelay, time).RunAsync(ReadRolesAsync, cancellationToken);

    public async Task<DebugReport> InspectAsync(CancellationToken cancellationToken)
    {
        var answer = new TaskCompletionSource<DebugReport>(TaskCreationOptions.RunContinuationsAsynchronously);
        _actors.Inspect(inspection => answer.TrySetResult(inspection));
        using (cancellationToken.Register(() => answer.TrySetCanceled(cancellationToken))) return await answer.Task;
    }

    public async Task<bool> HandOverAsync(TimeSpan timeout, MemberId successor = default)
    {
        for (; Status.Role == Role.Leader && timeout > TimeSpan.Zero; timeout -= s_handOverInterval)
        {
            _actors.HandOver(successor);
            await Task.Delay(s_handOverInterval, time);
        }

        return Status.Role != Role.Leader;
    }

    private async IAsyncEnumerable<NodeRole> ReadRolesAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var changed = new ChangeSignal();
        _actors.View.RoleChanged += _ => changed.Set();
        while (true)
        {
            var status = Status;
            yield return new(status.Role, status.Term, status.Members.FirstOrDefault(member => member.Id == status.Leader));
            await changed.WaitAsync(cancellationToken);
        }
    }
}
