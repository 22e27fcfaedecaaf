using ActorQuorum.Core.Raft.Log;

namespace ActorQuorum.TestKit.Cluster.Invariants.Disk;

/// <summary>
/// Simulator invariant: a node whose disk was lost or reset starts like a new node, with no term, vote or entries. It also has a higher
/// incarnation (data directory ID), so that the cluster knows to disregard the node's earlier votes and acknowledgements. The incarnation
/// may be lower only if a fault has changed the wall clock.
/// </summary>
internal sealed class LostDiskStartsEmpty : ClusterInvariant
{
    private readonly SortedDictionary<int, ulong> _lostIncarnations = [];

    public override void Wiped(SimulatedNode node) => _lostIncarnations[node.Number] = node.Incarnation;

    public override void Started(SimulatedNode node, DurableState recovered)
    {
        // Check only the first start after a disk was lost. Skip a node whose disk was replaced by an older copy, which is not empty.
        if (!_lostIncarnations.Remove(node.Number, out var before) || node.IsOnOldCopy) return;
        Require(
            node.Incarnation > before || (node.Incarnation < before && node.Machine.HasChangedWallClock),
            $"{node.Name} lost its disk and starts with incarnation {node.Incarnation}, but the previous one was {before}");

        // Proven means that the cluster has registered the data directory, which cannot be true of a new one.
        var state = recovered.State;
        var last = Math.Max(recovered.Snapshot.Index, recovered.Base.Index + recovered.Entries.Count);
        Require(
            state.Term == 0 && state.Vote.IsNone && !state.Proven && last == 0,
            $"{node.Name} lost its disk, but starts with term {state.Term}, vote {state.Vote}, proven {state.Proven} and {last} entries");
    }
}
