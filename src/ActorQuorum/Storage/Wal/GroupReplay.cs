using System.Runtime.InteropServices;
using ActorQuorum.Core.Raft.Log;

namespace ActorQuorum.Durability.Wal;

/// <summary>
/// Rebuilds the entries and hard state of one Raft group from its write-ahead log records, which <see cref="LogRecovery"/> passes to it in
/// order.
/// </summary>
/// <param name="isPrefixDeleted">
/// Whether earlier segments were deleted. If so, the log starts at the position recorded in the first remaining segment.
/// </param>
/// <param name="memoryBytes">How many bytes of entry payloads to load. Later commands stay on disk, and only their sizes are kept.</param>
internal sealed class GroupReplay(bool isPrefixDeleted, long memoryBytes)
{
    private readonly List<Entry> _entries = [];
    private bool _needsStartPosition = isPrefixDeleted;
    private long _memoryLeft = memoryBytes;
    private long _lastNotableIndex;

    /// <inheritdoc cref="WriteAheadLogOptions.IsNotable"/>
    /// <summary>
    /// Selects the commands that a starting node must inspect, such as changes to users. The index of the last one is reported in the
    /// result.
    /// </summary>
    public Func<ReadOnlySpan<byte>, bool>? IsNotable { get; init; }

    /// <summary>
    /// The bounds and hard state of the log after the records applied so far. Its <c>Base</c> is the position just before the first entry.
    /// </summary>
    public GroupLogState Tail { get; } = new();

    public EntryPositions Positions { get; } = new();

    public RecoveredGroup Result => new(Tail.State, _entries, Tail.Base) { LastNotableIndex = _lastNotableIndex };

    /// <summary>Applies a record whose checksum has been verified. Returns an error message, or null on success.</summary>
    public string? Apply(Record record, long segment, int offset) => record.Kind switch
    {
        RecordKind.State => RecordPayload.TryReadState(record.Payload) is { } state ? Tail.Apply(state) : "a state record is malformed",
        RecordKind.Entry or RecordKind.LevelEntry => Apply(record.Payload, segment, offset),
        RecordKind.Snapshot => RecordPayload.TryReadPosition(record.Payload) is var (kind, position)
            ? Apply(kind, position)
            : "a snapshot record is malformed",
        // The only other kind that LogRecovery passes is a truncation.
        _ => RecordPayload.TryReadTruncation(record.Payload) is { } from ? Truncate(from) : "a truncation record is malformed",
    };

    private string? Apply(ReadOnlySpan<byte> payload, long segment, int offset)
    {
        _memoryLeft -= payload.Length;
        if ((_memoryLeft >= 0 ? RecordPayload.TryReadEntry(payload) : RecordPayload.TryReadUnloaded(payload)) is not { } entry)
            return "an entry record is malformed";
        _needsStartPosition = false;
        if (Tail.Apply(entry) is { } error)
            return error;
        _entries.Add(entry);
        Positions.Add(entry.Index, segment, offset);
        if (entry.Kind == EntryKind.Command && IsNotable?.Invoke(payload[RecordPayload.EntryHeaderBytes..]) == true)
            _lastNotableIndex = Math.Max(_lastNotableIndex, entry.Index);
        return null;
    }

    private string? Truncate(long from)
    {
        if (Tail.Truncate(from) is { } error)
            return error;
        CollectionsMarshal.SetCount(_entries, (int)(from - 1 - Tail.Base.Index));
        return null;
    }

    private string? Apply(PositionKind kind, LogPosition position)
    {
        switch (kind)
        {
            case PositionKind.SegmentBegins:
                return Begin(position);
            case PositionKind.Compacted:
                return Compact(position);
            default:
                _entries.Clear();
                return Tail.Reset(position);
        }
    }

    /// <summary>
    /// Handles the record that says where the log ended when a segment began. It starts the log if earlier segments were deleted, and is
    /// otherwise checked against the replayed entries.
    /// </summary>
    private string? Begin(LogPosition position)
    {
        // If a truncation reached back into deleted segments, the log's last index is known but its term is not. The position then has the
        // same index, and supplies the missing term.
        bool suppliesTerm = Tail.Last != position && Tail.CanEndAt(position);
        if (_needsStartPosition || suppliesTerm)
            Tail.BeginProvisional(position);
        _needsStartPosition = false;
        return Tail.CanEndAt(position)
            ? null
            : $"according to the segment, the log ended at entry {position.Index} of term {position.Term}, "
                + $"but it ended at {Tail.LastIndex} of term {Tail.LastTerm}";
    }

    private string? Compact(LogPosition position)
    {
        // Ignore the record of an older snapshot whose position lies before the first remaining segment.
        if (position.Index < Tail.Base.Index)
            return null;
        int removedCount = (int)(position.Index - Tail.Base.Index);
        if (Tail.Compact(position) is { } error)
            return error;
        _entries.RemoveRange(0, removedCount);
        Positions.RemoveUpTo(position.Index);
        return null;
    }
}
