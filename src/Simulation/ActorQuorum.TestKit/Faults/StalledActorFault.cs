using ActorQuorum.Core;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.TestKit.Cluster;
using Akka.Actor;

namespace ActorQuorum.TestKit.Faults;

/// <summary>
/// The simulator's <see cref="FaultKind.StalledActor"/> fault: suspends one actor of a node while the node's Raft state machine keeps
/// running. If the node is the leader, it loses and regains the leadership in the meantime, so that the actor resumes with state that is
/// two terms out of date.
/// </summary>
internal sealed class StalledActorFault(SimulatedCluster cluster, SplitMix64 random, Action<TimeSpan, Action> after)
{
    public void Begin(SimulatedNode node, TimeSpan duration)
    {
        if (!node.IsRunning) return;
        var actors = node.Actors!.Host;
        var actor = random.Below(4) switch { 0 => actors.Storage, 1 => actors.Maintenance, _ => actors.Node };
        cluster.TraceFault($"the actor {actor.Path.Name} of {node.Name} stalls for {duration.TotalMilliseconds:F0} ms");
        cluster.Invariants.Recorder?.FaultInjected("stalled-actor", node);
        node.Machine.Clock.Process!.Stall(actor.Path, duration);
        if (node.Role != Role.Leader) return;

        // Transfer the leadership to another node, and later back to this one.
        after(duration / 4, () => actors.Election.Tell(HandOver.Instance));
        after(duration * 3 / 4, () => cluster.Leader?.Actors!.HandOver(node.Id));
    }
}
