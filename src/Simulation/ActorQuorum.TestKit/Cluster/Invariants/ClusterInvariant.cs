using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster.Invariants;

/// <summary>
/// The base class of the safety properties that must hold at every step of a simulated cluster. <see cref="InvariantSet"/> calls the hooks
/// as the nodes run, and a subclass overrides those that it needs and calls <c>Require</c> to fail the run.
/// </summary>
internal abstract class ClusterInvariant : NamedInvariant
{
    /// <summary>
    /// Called after the Raft state of a running node has changed. <paramref name="before"/> is the previous state, or all zero after a
    /// start.
    /// </summary>
    public virtual void Changed(SimulatedNode node, CoreView before)
    {
    }

    /// <summary>
    /// Called after a node's Raft state machine has handled an input, if <see cref="InvariantSet"/> lists this invariant as per-step.
    /// </summary>
    public virtual void Handled(SimulatedNode node, TimeSpan now, RaftInput input)
    {
    }

    /// <summary>
    /// Called after a node's Raft state machine has finished a turn (a batch of inputs), if <see cref="InvariantSet"/> lists this invariant
    /// as per-step.
    /// </summary>
    public virtual void TurnEnded(SimulatedNode node, Effects effects)
    {
    }

    public virtual void Sent(SimulatedNode node, RaftMessage message)
    {
    }

    /// <summary>
    /// Called when a node starts with an existing disk. <paramref name="before"/> is the record of what was written to it.
    /// </summary>
    public virtual void Recovered(SimulatedNode node, RecordedLog before, DurableState recovered)
    {
    }

    /// <summary>Called at every start of a node. <paramref name="recovered"/> is the content of its disk.</summary>
    public virtual void Started(SimulatedNode node, DurableState recovered)
    {
    }

    public virtual void Crashed(SimulatedNode node)
    {
    }

    public virtual void Wiped(SimulatedNode node)
    {
    }
}
