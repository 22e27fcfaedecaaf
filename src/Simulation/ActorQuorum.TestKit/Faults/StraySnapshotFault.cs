using ActorQuorum.Actors.Shared;
using ActorQuorum.Core;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.TestKit.Cluster;
using Akka.Actor;

namespace ActorQuorum.TestKit.Faults;

/// <summary>
/// The simulator's <see cref="FaultKind.StraySnapshot"/> fault: makes the leader send a snapshot to a follower that does not need one. Raft
/// §7 allows this at any time, but in production it happens only in the rare case that a follower catches up by other means during the
/// transfer.
/// </summary>
internal sealed class StraySnapshotFault(
    SimulatedCluster cluster, SplitMix64 random, Action<TimeSpan, Action> after, FaultActions actions)
{
    private const int UncommittedWrites = 200;
    private static readonly TimeSpan s_electionTime = TimeSpan.FromMilliseconds(800);

    public void Begin(SimulatedNode node, TimeSpan duration)
    {
        if (!node.IsRunning) return;
        if (node.Role == Role.Leader) Depose(node, duration);
        else Send(node, isFresh: random.OneIn(2));
    }

    /// <summary>
    /// Isolates the leader and hangs its disk while it appends many uncommitted entries. By the time those writes complete, a snapshot or
    /// the next leader's entries have replaced them. Half of the time, <c>AppendEntries</c> to the deposed leader are dropped, so that the
    /// snapshot arrives first.
    /// </summary>
    private void Depose(SimulatedNode leader, TimeSpan duration)
    {
        actions.BeginNetworkFault(() => cluster.Isolate(leader), s_electionTime);
        actions.HangDisk(leader, s_electionTime + duration, isOnlyLog: true);
        for (var write = 0; write < UncommittedWrites; write++) cluster.Put(leader, "stray", "");
        after(s_electionTime, () =>
        {
            if (random.OneIn(2)) return;
            actions.BeginNetworkFault(
                () => cluster.Drop(message => message.To == leader.Name && message.Kind == nameof(AppendEntries)), duration / 2);
            Send(leader, isFresh: true);
        });
    }

    /// <summary>
    /// Makes the leader send a snapshot: one that covers all it has applied if <paramref name="isFresh"/> is true, and otherwise whichever
    /// one it has.
    /// </summary>
    private void Send(SimulatedNode to, bool isFresh)
    {
        if (cluster.Leader is not { AppliedIndex: > 0 } leader) return;
        if (!leader.Core.Followers.Any(follower => follower.Id == to.Id && !follower.IsSnapshotting)) return;
        cluster.TraceFault($"{leader.Name} sends {to.Name} a snapshot unasked");
        leader.Actors!.Host.Maintenance.Tell(new SendSnapshot(to.Id, leader.Term, isFresh ? leader.AppliedIndex : 1));
    }
}
