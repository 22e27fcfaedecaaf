using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.TestKit.Events;

namespace ActorQuorum.TestKit.Cluster.Invariants;

/// <summary>Passes the events of one node's core to the invariants of its cluster, and to the test.</summary>
internal sealed class CoreWatcher(SimulatedNode node, InvariantSet invariants, Subscriptions subscriptions) : ICoreWatcher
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
