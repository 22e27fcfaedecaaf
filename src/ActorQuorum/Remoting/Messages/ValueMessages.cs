using System.Collections.Immutable;

namespace ActorQuorum.Remoting.Messages;

/// <summary>
/// A message with which a member repairs corrupt data from its peers' copies, or negotiates an incremental snapshot. It is sent only to
/// members that support feature level 5.
/// </summary>
internal abstract record ValueMessage : PeerMessage
{
    public const int MaxValues = 256;
}

/// <summary>Identifies a requested value by its key and the revision that wrote it, with the byte offset from which to send it.</summary>
internal readonly record struct WantedValue(ReadOnlyMemory<byte> Key, long Revision, int Offset);

/// <summary>Asks a member for its copies of values. The response is <see cref="ValueReply"/>.</summary>
internal sealed record ValueRequest(long Number, ImmutableArray<WantedValue> Values) : ValueMessage;

/// <summary>A requested value, or its first part. The bytes are empty if the member cannot supply the value.</summary>
/// <param name="Bytes">The bytes.</param>
/// <param name="IsCompacted">Whether the member has applied that revision, and no longer has the value.</param>
internal readonly record struct ValuePiece(ReadOnlyMemory<byte> Bytes, bool IsCompacted);

/// <summary>The response to a <see cref="ValueRequest"/>, with as many of the first values as fit into a message.</summary>
internal sealed record ValueReply(long Number, ImmutableArray<ValuePiece> Pieces) : ValueMessage;

/// <summary>Asks the leader for a snapshot that includes an entry, because the sender lacks a value that it needs to apply it.</summary>
internal sealed record SnapshotWanted(long Index) : ValueMessage;

/// <summary>Asks a follower which snapshot it already has, so that a transfer can omit the data that they share.</summary>
internal sealed record SnapshotBaseWanted : ValueMessage;

/// <summary>
/// The response to <see cref="SnapshotBaseWanted"/>: the last index and the revision of the follower's snapshot. Both are zero if it needs
/// the whole state.
/// </summary>
internal sealed record SnapshotBase(long Index, long Revision) : ValueMessage;

/// <summary>
/// Asks a member for the readable versions of a range of keys, in order to rebuild a corrupt part of the key index. The response is an
/// <see cref="IndexRangeReply"/>.
/// </summary>
/// <param name="Number">Identifies the request.</param>
/// <param name="From">The first key.</param>
/// <param name="FromRevision">
/// The highest revision to return for the first key, so that a page can continue among one key's versions.
/// </param>
/// <param name="To">The first key after the range. Empty if the range has no end.</param>
/// <param name="Revision">The highest revision to return for any key.</param>
internal sealed record IndexRangeRequest(
    long Number, ReadOnlyMemory<byte> From, long FromRevision, ReadOnlyMemory<byte> To, long Revision)
    : ValueMessage
{
    /// <summary>A member that has compacted beyond this revision must reject the request. It is -1 before the first compaction.</summary>
    public long MaxCompacted { get; init; }

    /// <summary>Like <see cref="MaxCompacted"/>, for the keys of journals.</summary>
    public long MaxJournalsCompacted { get; init; }
}

/// <summary>One version of a key in an <see cref="IndexRangeReply"/>.</summary>
internal readonly record struct RangeVersion(
    ReadOnlyMemory<byte> Key, long Revision, long CreateRevision, long Version, long Lease, ReadOnlyMemory<byte> Value);

/// <summary>
/// One page of the requested versions, ordered by key and then newest first. A rejection has no versions, and <paramref name="IsLast"/> is
/// false.
/// </summary>
internal sealed record IndexRangeReply(long Number, ImmutableArray<RangeVersion> Versions, bool IsLast) : ValueMessage
{
    public const int MaxVersions = 8192;
}
