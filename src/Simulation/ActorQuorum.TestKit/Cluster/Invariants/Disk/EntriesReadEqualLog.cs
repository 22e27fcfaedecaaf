using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster.Invariants.Disk;

/// <summary>
/// Simulator invariant: a log entry that was evicted from memory and read back from disk, to be applied or replicated, equals the entry
/// that the log currently has at that index.
/// </summary>
internal sealed class EntriesReadEqualLog(CoverageCounts coverage) : ClusterInvariant
{
    public override void Handled(SimulatedNode node, TimeSpan now, RaftInput input)
    {
        if (input is not EntriesRead read) return;
        if (read.Reader.IsNone) coverage.Values.EntriesReadToApply += read.Entries.Length;
        else coverage.Values.EntriesReadForFollowers += read.Entries.Length;
    }

    public override void TurnEnded(SimulatedNode node, Effects effects)
    {
        var core = node.Core;
        if (core.Log.FirstLoadedIndex == core.Log.FirstIndex) return;
        Check(node, effects.Apply);
        foreach (var message in effects.Messages)
            if (message is AppendEntries append && append.Term == core.Term)
                Check(node, append.Entries);
    }

    private void Check(SimulatedNode node, ImmutableArray<Entry> entries)
    {
        foreach (var entry in entries)
        {
            if (entry.Index <= node.Core.Log.BaseIndex) continue;
            var logged = node.GetEntry(entry.Index);
            if (logged.Term != entry.Term || logged.Kind != entry.Kind || !logged.Payload.Span.SequenceEqual(entry.Payload.Span))
                Require(false, $"{node.Name} uses an entry {entry.Index} of term {entry.Term}, but its log has another one");
        }
    }
}
