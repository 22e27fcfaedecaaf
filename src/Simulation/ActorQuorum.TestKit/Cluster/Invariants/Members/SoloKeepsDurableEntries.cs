using ActorQuorum.Core.Raft.Log;
using ActorQuorum.TestKit.Cluster.Invariants.Replication;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.TestKit.Cluster.Invariants.Members;

/// <summary>
/// Simulator invariant for the <c>solo</c> command, which turns one node into a new single-node cluster, like etcd's
/// <c>--force-new-cluster</c>. The node must keep all its durable entries, and therefore everything that it acknowledged or applied. It
/// must also get a new cluster ID and a term higher than any that it has seen.
/// </summary>
/// <param name="recordedLog">The record of what was written to the node's log before it went solo.</param>
/// <param name="snapshot">The node's newest snapshot at that time.</param>
/// <param name="clusterIds">The ids of all earlier clusters.</param>
/// <param name="committed">The solo node's initial entries. All of them count as committed.</param>
internal sealed class SoloKeepsDurableEntries(
    RecordedLog recordedLog, SnapshotMetadata snapshot, IReadOnlyCollection<ulong> clusterIds, CommittedIsDurable committed)
    : ClusterInvariant
{
    private readonly int _inheritedCount = committed.Entries.Count;
    private bool _isChecked;

    public override void Started(SimulatedNode node, DurableState recovered)
    {
        if (_isChecked) return;
        _isChecked = true;
        Require(
            !clusterIds.Contains(node.ClusterId),
            $"{node.Name} went solo with the cluster id {node.ClusterId:x16}, which another cluster has");
        Require(
            recovered.State.Term > recordedLog.State.Term,
            $"{node.Name} knew term {recordedLog.State.Term} but went solo with term {recovered.State.Term}");

        // If the log conflicted with a snapshot that was being installed, only the snapshot has to survive.
        var last = recordedLog.Contains(snapshot.Index, snapshot.Term) ? recordedLog.GuaranteedIndex : snapshot.Index;
        var lastFound = Math.Min(_inheritedCount, recovered.Base.Index + recovered.Entries.Count);
        Require(lastFound >= last, $"{node.Name} had {last} durable entries, but went solo with {lastFound}");
        for (var index = 1L; index <= last; index++)
        {
            var term = committed.Entries[(int)index - 1].Entry.Term;
            Require(
                index <= snapshot.Index || recordedLog.Contains(index, term),
                $"{node.Name} went solo with an entry {index} of term {term} that differs from its durable one");
            Require(
                index <= recovered.Base.Index || recovered.Entries[(int)(index - recovered.Base.Index - 1)].Term == term,
                $"{node.Name} went solo without its durable entry {index} of term {term}");
        }
    }
}
