using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster.Invariants.Replication;

/// <summary>State machine safety (Raft figure 3): two nodes never commit or apply different entries at the same index.</summary>
internal sealed class StateMachineSafety(CommittedIsDurable committed) : ClusterInvariant
{
    public override void Changed(SimulatedNode node, CoreView before)
    {
        var core = node.Core;
        for (var index = Math.Max(before.CommitIndex + 1, core.Log.FirstIndex); index <= core.CommitIndex; index++)
        {
            var entry = node.GetEntry(index);

            // CommittedIsDurable has already recorded each entry as the first node committed it.
            Require(
                index <= committed.Entries.Count,
                $"{node.Name} commits entry {index}, but only entries up to {committed.Entries.Count} have been committed so far");
            var first = committed.Entries[(int)index - 1].Entry;
            Require(
                ReferenceEquals(first, entry) || (first.Term == entry.Term && first.Payload.Span.SequenceEqual(entry.Payload.Span)),
                $"{node.Name} commits an entry of term {entry.Term} at {index}, but an entry of term {first.Term} is committed there");
        }

        Require(
            core.AppliedIndex <= core.CommitIndex,
            $"{node.Name} has applied entry {core.AppliedIndex}, but its commit index is {core.CommitIndex}");
        Require(
            core.AppliedIndex <= node.DurableIndex,
            $"{node.Name} has applied entry {core.AppliedIndex}, but its last durable entry is {node.DurableIndex}");
    }
}
