using ActorQuorum.Core.Raft;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.TestKit.Invariants.Disk;

/// <summary>After a crash, everything that was flushed still exists: term, vote, identity and entries.</summary>
internal sealed class DurableStateSurvivesCrash : ClusterInvariant
{
    public override void Recovered(SimulatedNode node, RecordedLog before, DurableState found)
    {
        var (kept, state) = (before.State, found.State);
        Require(state.Term >= kept.Term, $"{node.Name} made term {kept.Term} durable, but starts with term {state.Term}");
        Require(
            state.Term > kept.Term || kept.Vote.IsNone || state.Vote == kept.Vote,
            $"{node.Name} made its vote for {kept.Vote} in term {kept.Term} durable, but starts with a vote for {state.Vote}");
        Require(state.Proven || !kept.Proven, $"{node.Name} was proven, but no longer is");

        // A snapshot that was being installed replaces a conflicting log.
        if (!before.Holds(found.Snapshot.Index, found.Snapshot.Term)) return;
        var last = before.CertainIndex;
        var lastFound = found.Base.Index + found.Entries.Count;
        Require(lastFound >= last, $"{node.Name} made {last} entries durable, but starts with {lastFound}");
        Require(
            found.Snapshot.Index >= found.Base.Index,
            $"{node.Name} starts with a log after entry {found.Base.Index}, but its snapshot ends at {found.Snapshot.Index}");
        for (var index = found.Base.Index + 1; index <= last; index++)
        {
            var term = found.Entries[(int)(index - found.Base.Index - 1)].Term;
            Require(before.Holds(index, term), $"{node.Name} starts with an entry {index} of term {term}, but made another entry durable");
        }
    }
}
