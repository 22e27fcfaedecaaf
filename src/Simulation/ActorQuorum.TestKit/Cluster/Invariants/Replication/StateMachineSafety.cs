using ActorQuorum.Core.Raft.Log;
using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster.Invariants.Replication;

/// <summary>State machine safety (Raft figure 3): two nodes never commit or apply different entries at the same index.</summary>
internal sealed class StateMachineSafety(CommittedIsDurable committed) : ClusterInvariant
{
    /// <summary>For each index, the entry of the first node that committed that index.</summary>
    private readonly List<Entry> _first = [.. committed.Entries.Select(known => known.Entry)];

    public override void Changed(SimulatedNode node, CoreView before)
    {
        var core = node.Core;
        for (var index = Math.Max(before.CommitIndex + 1, core.Log.FirstIndex); index <= core.CommitIndex; index++)
        {
            var entry = node.GetEntry(index);
            if (index > _first.Count)
            {
                Require(
                    index == _first.Count + 1,
                    $"{node.Name} commits entry {index}, but only entries up to {_first.Count} have been committed so far");
                _first.Add(entry);
                continue;
            }

            var first = _first[(int)index - 1];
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
