using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster.Invariants.Replication;

/// <summary>
/// Log matching (Raft figure 3): if two logs have an entry with the same index and term, all earlier entries are the same. By induction, it
/// suffices to check that these two entries are equal and that their predecessors have the same term.
/// </summary>
internal sealed class LogMatching : ClusterInvariant
{
    private readonly Dictionary<(long Index, long Term), (long PreviousTerm, ReadOnlyMemory<byte> Payload)> _known = [];

    public override void Changed(SimulatedNode node, CoreView before)
    {
        var log = node.Core.Log;
        if (log.LastIndex == before.LastIndex && log.Generation == before.Generation) return;

        // A new generation means that the log was truncated, so check all uncommitted entries again.
        var from = log.Generation == before.Generation ? before.LastIndex : before.CommitIndex;
        for (var index = Math.Max(from + 1, log.FirstIndex); index <= log.LastIndex; index++)
        {
            var entry = node.GetEntry(index);
            var previousTerm = log.TermAt(index - 1);
            if (_known.TryAdd((index, entry.Term), (previousTerm, entry.Payload))) continue;
            var known = _known[(index, entry.Term)];
            Require(
                known.PreviousTerm == previousTerm && known.Payload.Span.SequenceEqual(entry.Payload.Span),
                $"entry {index} of term {entry.Term} differs on {node.Name} (previous term {previousTerm} vs. {known.PreviousTerm})");
        }
    }
}
