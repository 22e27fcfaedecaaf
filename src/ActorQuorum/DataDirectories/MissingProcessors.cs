using ActorQuorum.Core.Raft.Log;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Processors;

namespace ActorQuorum.DataDirectories;

/// <summary>
/// Finds the processors (users' command handlers) that the log needs but this build has not registered, so that a start or an offline
/// backup can fail. It checks every entry after the newest snapshot, because a starting node does not know which entries are committed.
/// </summary>
internal static class MissingProcessors
{
    /// <summary>Lists each missing processor with the first entry that needs it. Returns null if none is missing.</summary>
    public static string? Describe(IEnumerable<Entry> entries, KeyValueStore store)
    {
        var seen = new HashSet<string>(StringComparer.Ordinal);
        var descriptions = new List<string>();
        foreach (var entry in entries)
        {
            if (entry.Kind != EntryKind.Command) continue;
            _ = store.Commands.Validate(entry.Payload, out var processor);
            if (processor is null || ProcessorSet.Contains(store.Processors, processor) || !seen.Add(processor)) continue;

            // Bound the length of the message. A build cannot register more processors than this anyway.
            if (descriptions.Count < ProcessorSet.MaxCount) descriptions.Add($"'{processor}' (entry {entry.Index})");
        }

        return descriptions.Count == 0
            ? null
            : $"{(descriptions.Count == 1 ? "the processor" : "the processors")} {string.Join(", ", descriptions)}";
    }
}
