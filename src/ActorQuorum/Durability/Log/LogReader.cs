using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Log;

/// <summary>Finds and reads the entries of a log on any thread.</summary>
internal sealed class LogReader(IFileSystem files, string directory, Dictionary<int, EntryPositions> positions)
{
    /// <summary>The writer holds this lock for a whole batch, so that a reader never sees a position before its record.</summary>
    public Lock Gate { get; } = new();

    /// <summary>Returns the positions of a group. The caller must hold <see cref="Gate"/>.</summary>
    public EntryPositions GetPositions(int group) => positions.TryGetValue(group, out var found) ? found : positions[group] = new();

    /// <inheritdoc cref="ILogStore.Read"/>
    public ImmutableArray<Entry> Read(int group, long from, long last, int sizeBytes)
    {
        var offsets = Find(group, from, last, sizeBytes, out var segment);
        try
        {
            var path = Path.Combine(directory, SegmentHeader.GetFileName(segment));
            return offsets.Count == 0 ? [] : SegmentReader.Read(files, path, from, offsets);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException && Find(group, from, from, 1, out _).Count == 0)
        {
            // A snapshot has replaced the entry in the meantime, and its segment was deleted.
            return [];
        }
    }

    private List<int> Find(int group, long from, long last, int sizeBytes, out long segment)
    {
        lock (Gate) return GetPositions(group).Find(from, last, sizeBytes, out segment);
    }
}
