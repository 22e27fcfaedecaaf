using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.KeyValues;
using ActorQuorum.Processors;

namespace ActorQuorum.DataDirectories;

/// <summary>
/// Finds all processors that the log needs but this build does not have, before any entry is applied. It checks every entry after the
/// newest snapshot, because a starting node does not know which ones are committed.
/// </summary>
internal static class MissingProcessors
{
    /// <summary>Lists each missing processor with the first entry that needs it. Returns null if none is missing.</summary>
    public static string? Name(DurableState durable, IStateMachine machine)
    {
        var found = new HashSet<string>(StringComparer.Ordinal);
        var named = new List<string>();
        foreach (var entry in durable.Entries)
        {
            if (entry.Index <= durable.Snapshot.Index || entry.Kind != EntryKind.Command) continue;
            _ = machine.Validate(entry.Payload, out var processor);
            if (processor is null || ProcessorSet.IsAmong(machine.Processors, processor) || !found.Add(processor)) continue;

            // Bound the length of the message. A build cannot register more processors than this anyway.
            if (named.Count < ProcessorSet.CountLimit) named.Add($"'{processor}' (entry {entry.Index})");
        }

        return named.Count == 0 ? null : $"{(named.Count == 1 ? "the processor" : "the processors")} {string.Join(", ", named)}";
    }
}
