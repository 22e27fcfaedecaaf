using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.TestKit.Events;

namespace ActorQuorum.TestKit.Cluster.Invariants;

/// <summary>
/// Observes the Raft state machine of one simulated node. It forwards each input and each batch of effects to the cluster's invariants, and
/// publishes role changes to the test's subscribers.
/// </summary>
internal sealed class InvariantCoreObserver(SimulatedNode node, InvariantSet invariants, Subscriptions subscriptions) : IRaftCoreObserver
{
    private Role _role = Role.Follower;

    public void Handled(TimeSpan now, RaftInput input) => invariants.Handled(node, now, input);

    public void TurnEnded(Effects effects)
    {
        invariants.TurnEnded(node, effects);
        foreach (var change in effects.RoleChanges)
        {
            if (change.To == Role.PreCandidate || change.To == _role) continue;
            subscriptions.OnRoleChanged(new(node.Name, _role, change.To, change.Term));
            _role = change.To;
        }
    }
}
