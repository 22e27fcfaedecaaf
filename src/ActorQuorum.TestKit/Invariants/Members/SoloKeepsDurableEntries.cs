using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.TestKit.Invariants.Replication;

namespace ActorQuorum.TestKit.Invariants.Members;

/// <summary>
/// A node that goes solo keeps all its durable entries, and therefore everything that it acknowledged or applied. It gets a new
/// cluster id and a term higher than any that it has seen.
/// </summary>
/// <param name="kept">The record of what was written to the node's log before it went solo.</param>
/// <param name="snapshot">The node's newest snapshot at that time.</param>
/// <param name="clusters">The ids of all earlier clusters.</param>
/// <param name="committed">The entries that it starts with. All of them count as committed.</param>
internal sealed class SoloKeepsDurableEntries(
    RecordedLog kept, SnapshotMetadata snapshot, IReadOnlyCollection<ulong> clusters, CommittedIsDurable committed)
    : ClusterInvariant
{
    private readonly int _begins = committed.Entries.Count;
    private bool _hasBegun;

    public override void Started(SimulatedNode node, DurableState found)
    {
        if (_hasBegun) return;
        _hasBegun = true;
        Require(
            !clusters.Contains(node.ClusterId),
            $"{node.Name} went solo with the cluster id {node.ClusterId:x16}, which another cluster has");
        Require(found.State.Term > kept.State.Term, $"{node.Name} knew term {kept.State.Term} but went solo with term {found.State.Term}");

        // A snapshot that was being installed has replaced a conflicting log.
        var last = kept.Holds(snapshot.Index, snapshot.Term) ? kept.CertainIndex : snapshot.Index;
        var lastFound = Math.Min(_begins, found.Base.Index + found.Entries.Count);
        Require(lastFound >= last, $"{node.Name} had {last} durable entries, but went solo with {lastFound}");
        for (var index = 1L; index <= last; index++)
        {
            var term = committed.Entries[(int)index - 1].Entry.Term;
            Require(
                index <= snapshot.Index || kept.Holds(index, term),
                $"{node.Name} went solo with an entry {index} of term {term} that differs from its durable one");
            Require(
                index <= found.Base.Index || found.Entries[(int)(index - found.Base.Index - 1)].Term == term,
                $"{node.Name} went solo without its durable entry {index} of term {term}");
        }
    }
}
