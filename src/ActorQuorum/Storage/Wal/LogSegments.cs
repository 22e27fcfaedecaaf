using System.Collections.Immutable;
using ActorQuorum.Core;

namespace ActorQuorum.Durability.Wal;

/// <summary>
/// Tracks the segment files of a <see cref="WriteAheadLog"/>, and finds those that can be deleted. The segments before a given segment can
/// be deleted if snapshots cover all their entries and the given segment records the start position of each Raft group's log.
/// </summary>
internal sealed class LogSegments(string directory)
{
    private readonly List<Segment> _segments = [];

    /// <summary>The size of all segments except the last.</summary>
    public long EarlierBytes { get; private set; }

    /// <summary>All segments except the last. Any thread can read it.</summary>
    public ImmutableArray<(string Path, long SizeBytes)> Closed { get; private set; } = [];

    /// <summary>Adds a new last segment, and remembers each group's last log index at that point.</summary>
    public void Begin(long number, IEnumerable<KeyValuePair<int, GroupLogState>> tails) =>
        _segments.Add(new Segment(number, tails.ToDictionary(tail => tail.Key, tail => tail.Value.LastIndex)));

    /// <summary>Marks the last segment as containing the start position of each group's log.</summary>
    public void MarkLogStart() => _segments[^1].HasLogStart = true;

    public bool LastHasLogStart => _segments[^1].HasLogStart;

    /// <summary>Records the final size of the last segment.</summary>
    public void Close(long sizeBytes)
    {
        EarlierBytes += sizeBytes;
        Closed = Closed.Add((Path.Combine(directory, SegmentHeader.GetFileName(_segments[^1].Number)), sizeBytes));
    }

    /// <summary>Returns the paths of segments that can be deleted, in the order of deletion. Each path is returned only once.</summary>
    /// <param name="tails">The durable end of each group's log.</param>
    public IReadOnlyList<string> TakeUnneeded(IReadOnlyDictionary<int, GroupLogState> tails)
    {
        Invariant.Check(
            Closed.Length == _segments.Count - 1,
            $"{Closed.Length} of the log's {_segments.Count} segments are closed, but exactly the last one must be open");
        int first = _segments.Count - 1;
        while (first > 0 && !CanBeFirst(_segments[first], tails))
            first--;
        if (first <= 0)
            return [];

        var unneeded = Closed[..first];
        _segments.RemoveRange(0, first);
        Closed = Closed[first..];
        EarlierBytes -= unneeded.Sum(segment => segment.SizeBytes);
        return [.. unneeded.Select(segment => segment.Path)];
    }

    /// <summary>
    /// Whether all earlier segments can be deleted: snapshots cover every entry written before this segment, and it records where the log
    /// starts.
    /// </summary>
    private static bool CanBeFirst(Segment segment, IReadOnlyDictionary<int, GroupLogState> tails)
    {
        foreach ((int group, long lastIndex) in segment.LastIndexes)
            if (lastIndex > tails[group].Base.Index)
                return false;
        return segment.HasLogStart;
    }

    private sealed record Segment(long Number, Dictionary<int, long> LastIndexes)
    {
        public bool HasLogStart { get; set; }
    }
}
