using ActorQuorum.Core.Raft.Log;
using ActorQuorum.TestKit.Cluster.Invariants.Replication;
using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster.Invariants.Members;

/// <summary>
/// A cluster's committed entries. A solo cluster (one that was forced from a single node's data) inherits the first
/// <paramref name="InheritedCount"/> entries from the original cluster. For the original cluster, the count is <see cref="int.MaxValue"/>.
/// </summary>
internal sealed record ClusterHistory(CommittedIsDurable Committed, int InheritedCount = int.MaxValue);

/// <summary>
/// Simulator invariant: entries of one cluster never reach another. After a node has left to form its own cluster, the two clusters never
/// commit the same new command at the same index. The simulated network checks separately that no messages pass between them.
/// </summary>
internal sealed class ClustersStaySeparate(IReadOnlyList<ClusterHistory> all, ClusterHistory own) : ClusterInvariant
{
    private int _checkedCount = own.Committed.Entries.Count;

    public override void Changed(SimulatedNode node, CoreView before)
    {
        for (; _checkedCount < own.Committed.Entries.Count; _checkedCount++)
        {
            var entry = own.Committed.Entries[_checkedCount].Entry;
            if (entry.Kind != EntryKind.Command) continue;
            foreach (var other in all)
                Require(
                    other == own || !HasCommitted(other, entry),
                    $"{node.Name} commits entry {entry.Index} of term {entry.Term}, which another cluster decided");
        }
    }

    /// <summary>Whether the other cluster also committed this entry. Entries from before the clusters separated are ignored.</summary>
    private bool HasCommitted(ClusterHistory other, Entry entry)
    {
        if (entry.Index <= Math.Min(own.InheritedCount, other.InheritedCount) || entry.Index > other.Committed.Entries.Count) return false;
        var otherEntry = other.Committed.Entries[(int)entry.Index - 1].Entry;
        return otherEntry.Term == entry.Term && otherEntry.Kind == entry.Kind && otherEntry.Payload.Span.SequenceEqual(entry.Payload.Span);
    }
}
