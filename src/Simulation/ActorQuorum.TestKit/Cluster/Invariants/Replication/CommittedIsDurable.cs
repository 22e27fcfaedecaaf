using ActorQuorum.Core.Raft.Log;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster.Invariants.Replication;

/// <summary>
/// Simulator invariant: a newly committed entry is durable on a majority of disks, or on both majorities in a joint configuration. This
/// class also keeps the list of all committed entries, which other invariants use as their reference.
/// </summary>
/// <remarks>
/// The check uses the simulator's own record of the disks. A lost disk still counts until its node can vote again, because the node may
/// have acknowledged the entry before it lost the disk.
/// </remarks>
internal sealed class CommittedIsDurable(IReadOnlyList<SimulatedNode> nodes, IReadOnlyList<(Entry Entry, long InTerm)> history)
    : ClusterInvariant
{
    private readonly List<(Entry Entry, long InTerm)> _committed = [.. history];
    private readonly SortedDictionary<int, RecordedLog> _lostDisks = [];

    /// <summary>All entries ever committed, from index 1, with the term in which each was committed.</summary>
    public IReadOnlyList<(Entry Entry, long InTerm)> Entries => _committed;

    public override void Changed(SimulatedNode node, CoreView before)
    {
        while (_committed.Count < node.Core.CommitIndex)
        {
            Require(
                node.Core.Log.FirstIndex <= _committed.Count + 1,
                $"{node.Name} has a snapshot up to entry {node.Core.Log.BaseIndex}, but only {_committed.Count} entries are committed");
            var entry = node.GetEntry(_committed.Count + 1);
            SortedSet<MemberId> holders = [.. nodes.Where(other => Holds(other, entry)).Select(other => other.Id)];

            // Use the configuration from before this step, because this commit may have made the leader append a new configuration.
            var membership = node.Core.MembershipAt(before == default ? node.Core.Log.LastIndex : before.LastIndex);

            // If that joint configuration was committed before this entry, the leader may already have left it, so use the leader's current
            // configuration instead.
            if (membership.IsJoint && ReferenceEquals(membership, node.Core.MembershipAt(_committed.Count)))
                membership = node.Core.Membership;
            Require(
                Majority.IsReached(membership, holders.Contains),
                $"{node.Name} commits entry {entry.Index} with {holders.Count} copies, not a majority of {Majority.Describe(membership)}");
            _committed.Add((entry, node.Core.Term));
        }
    }

    public override void Wiped(SimulatedNode node)
    {
        // Remember the disk that is being lost, unless it is a rolled-back copy that has fewer entries than the one already remembered.
        if (node.RecordedLog is { } disk && !node.HasLostEntriesInRollback) _lostDisks[node.Number] = disk;
    }

    private bool Holds(SimulatedNode node, Entry entry)
    {
        if (node.RecordedLog?.Contains(entry.Index, entry.Term) == true) return true;

        // Otherwise the node's lost disk may hold the entry. That disk counts only until the node can vote again, which it can once the
        // cluster has registered its new data directory (Proven). A stale copy of the old directory does not qualify.
        var canVote = node.RecordedLog?.State.Proven == true && !node.IsOnOldCopy;
        return !canVote && _lostDisks.TryGetValue(node.Number, out var disk) && disk.Contains(entry.Index, entry.Term);
    }
}
