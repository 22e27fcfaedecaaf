using ActorQuorum.Core.Raft.Log;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.TestKit.Cluster.Invariants.Disk;

/// <summary>
/// Simulator invariant: after a crash, a node recovers everything that it had flushed: its term, its vote, its entries, and the
/// <c>Proven</c> flag, which records that the cluster has registered its data directory.
/// </summary>
internal sealed class DurableStateSurvivesCrash : ClusterInvariant
{
    public override void Recovered(SimulatedNode node, RecordedLog before, DurableState recovered)
    {
        var flushed = before.State;
        var state = recovered.State;
        Require(state.Term >= flushed.Term, $"{node.Name} made term {flushed.Term} durable, but starts with term {state.Term}");
        Require(
            state.Term > flushed.Term || flushed.Vote.IsNone || state.Vote == flushed.Vote,
            $"{node.Name} made its vote for {flushed.Vote} in term {flushed.Term} durable, but starts with a vote for {state.Vote}");
        Require(state.Proven || !flushed.Proven, $"{node.Name} was proven, but no longer is");

        // Skip the log checks if the log conflicted with a snapshot that was being installed. Recovery discards such a log.
        if (!before.Contains(recovered.Snapshot.Index, recovered.Snapshot.Term)) return;

        // The last entry that was flushed and that no pending write could have truncated.
        var last = before.GuaranteedIndex;
        var lastFound = recovered.Base.Index + recovered.Entries.Count;
        Require(lastFound >= last, $"{node.Name} made {last} entries durable, but starts with {lastFound}");
        Require(
            recovered.Snapshot.Index >= recovered.Base.Index,
            $"{node.Name} starts with a log after entry {recovered.Base.Index}, but its snapshot ends at {recovered.Snapshot.Index}");
        for (var index = recovered.Base.Index + 1; index <= last; index++)
        {
            var term = recovered.Entries[(int)(index - recovered.Base.Index - 1)].Term;
            Require(
                before.Contains(index, term), $"{node.Name} starts with an entry {index} of term {term}, but made another entry durable");
        }
    }
}
