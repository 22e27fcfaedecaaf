using ActorQuorum.Core.Raft;

namespace ActorQuorum.TestKit.Cluster.Invariants;

/// <summary>Passes the events of one node's core to the invariants of its cluster.</summary>
internal sealed class CoreWatcher(SimulatedNode node, InvariantSet invariants) : ICoreWatcher
{
    public void Handled(TimeSpan now, RaftInput input) => invariants.Handled(node, now, input);

    public void TurnEnded(Effects effects) => invariants.TurnEnded(node, effects);
}
