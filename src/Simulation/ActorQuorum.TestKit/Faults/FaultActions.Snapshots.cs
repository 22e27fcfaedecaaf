using ActorQuorum.Actors.Shared;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.TestKit.Cluster;
using Akka.Actor;

namespace ActorQuorum.TestKit.Faults;

// The simulator's fault that makes the leader send a snapshot to a follower that does not need one. Raft §7 allows this at any time, but in
// production it happens only in the rare case that a follower catches up by other means during the transfer.
internal sealed partial class FaultActions
{
    private const int UncommittedWrites = 200;
    private static readonly TimeSpan ElectionTime = TimeSpan.FromMilliseconds(800);

    private void SendStraySnapshot(SimulatedNode node, TimeSpan duration)
    {
        if (!node.IsRunning) return;
        if (node.Role == Role.Leader) Depose(node, duration);
        else TellLeaderToSendSnapshot(node, isFresh: random.OneIn(2));
    }

    /// <summary>
    /// Isolates the leader and hangs its disk while it appends many uncommitted entries. By the time those writes complete, a snapshot or
    /// the next leader's entries have replaced them. Half of the time, <c>AppendEntries</c> to the deposed leader are dropped, so that the
    /// snapshot arrives first.
    /// </summary>
    private void Depose(SimulatedNode leader, TimeSpan duration)
    {
        BeginNetworkFault(() => cluster.Isolate(leader), ElectionTime);
        HangDisk(leader, ElectionTime + duration, isOnlyLog: true);
        for (var write = 0; write < UncommittedWrites; write++) cluster.Put(leader, "stray", "");
        after(ElectionTime, () =>
        {
            if (random.OneIn(2)) return;
            BeginNetworkFault(
                () => cluster.Drop(message => message.To == leader.Name && message.Kind == nameof(AppendEntries)), duration / 2);
            TellLeaderToSendSnapshot(leader, isFresh: true);
        });
    }

    /// <summary>
    /// Makes the leader send a snapshot: one that covers all it has applied if <paramref name="isFresh"/> is true, and otherwise whichever
    /// one it has.
    /// </summary>
    private void TellLeaderToSendSnapshot(SimulatedNode to, bool isFresh)
    {
        if (cluster.Leader is not { AppliedIndex: > 0 } leader) return;
        if (!leader.Core.Followers.Any(follower => follower.Id == to.Id && !follower.IsSnapshotting)) return;
        cluster.TraceFault($"{leader.Name} sends {to.Name} a snapshot unasked");
        leader.Actors!.Host.Maintenance.Tell(new SendSnapshot(to.Id, leader.Term, isFresh ? leader.AppliedIndex : 1));
    }
}
