namespace ActorQuorum.Durability.Wal;

/// <summary>The index and term of an entry in a Raft log. Index 0 is the position before the first entry.</summary>
internal readonly record struct LogPosition(long Index, long Term);

/// <summary>
/// The meaning of the log position in a <see cref="RecordKind.Snapshot"/> record of the write-ahead log. The numbers are part of the file
/// format.
/// </summary>
internal enum PositionKind
{
    /// <summary>The end of the log at the time this segment was created. It allows recovery to start with this segment.</summary>
    SegmentBegins = 0,

    /// <summary>A durable snapshot covers the entries up to here, so they can be deleted.</summary>
    Compacted = 1,

    /// <summary>A durable snapshot has replaced the whole log. The log continues after it.</summary>
    Reset = 2,
}
