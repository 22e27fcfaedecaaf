using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster.Invariants.Replication;

/// <summary>
/// Raft figure 2: the entries that a leader considers replicated on a follower are on that follower's disk. Followers that have
/// lost or rolled back their disk, or moved to a later term, are skipped, because the leader may not know about that yet.
/// </summary>
internal sealed class ReplicatedEntriesAreDurable(IReadOnlyList<SimulatedNode> nodes) : ClusterInvariant
{
    public override void Changed(SimulatedNode node, CoreView before)
    {
        if (node.Core.Role != Role.Leader) return;
        foreach (var follower in node.Core.Followers)
        {
            if (follower.MatchIndex == 0 || nodes.FirstOrDefault(other => other.Id == follower.Id) is not { RecordedLog: { } disk } other)
                continue;

            // A different incarnation (data directory ID) means that the follower has lost its disk.
            if (other.Incarnation != follower.Incarnation || disk.State.Term > node.Core.Term) continue;
            if (other.HasCopiedFiles || other.HasLostEntriesInRollback) continue;
            var log = node.Core.Log;
            if (follower.MatchIndex <= Math.Max(log.BaseIndex, other.SnapshotIndex))
            {
                // Committed entries are equal everywhere, so check only that the entry exists.
                Require(
                    follower.MatchIndex <= other.DurableIndex,
                    $"{node.Name} has match index {follower.MatchIndex} for {other.Name}, whose disk ends at {other.DurableIndex}");
                continue;
            }

            Require(
                disk.Contains(follower.MatchIndex, node.Core.Log.TermAt(follower.MatchIndex)),
                $"{node.Name} considers entry {follower.MatchIndex} replicated on {other.Name}, but it is not on that disk");
        }
    }
}
