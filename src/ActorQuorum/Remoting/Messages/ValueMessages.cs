using System.Collections.Immutable;

namespace ActorQuorum.Remoting.Messages;

/// <summary>A message that helps a member with damaged values. It is sent only to members that support feature level 5.</summary>
internal abstract record ValueMessage : PeerMessage
{
    public const int MaxValues = 256;
}

/// <summary>The value that a key got at a revision, from an offset on.</summary>
internal readonly record struct WantedValue(ReadOnlyMemory<byte> Key, long Revision, int Offset);

/// <summary>Asks for values. Answered by <see cref="ValueReply"/>.</summary>
internal sealed record ValueRequest(long Number, ImmutableArray<WantedValue> Values) : ValueMessage;

/// <summary>The bytes of a wanted value, or their beginning. They are empty if the member cannot supply the value.</summary>
/// <param name="Bytes">The bytes.</param>
/// <param name="IsCompacted">Whether the member has applied that revision, and no longer has the value.</param>
internal readonly record struct ValuePiece(ReadOnlyMemory<byte> Bytes, bool IsCompacted);

/// <summary>Answers the first values of a <see cref="ValueRequest"/>, as many as fit into a message.</summary>
internal sealed record ValueReply(long Number, ImmutableArray<ValuePiece> Pieces) : ValueMessage;

/// <summary>Asks the leader for a snapshot that includes an entry, because the sender lacks a value that it needs to apply it.</summary>
internal sealed record SnapshotWanted(long Index) : ValueMessage;

/// <summary>Asks a follower what a transfer can leave out.</summary>
internal sealed record SnapshotBaseWanted : ValueMessage;

/// <summary>The last entry and the revision of the sender's snapshot. Both are zero if it needs the whole state.</summary>
internal sealed record SnapshotBase(long Index, long Revision) : ValueMessage;

/// <summary>Asks for the readable versions of a range of keys. The answer is an <see cref="IndexRangeReply"/>.</summary>
/// <param name="Number">Identifies the request.</param>
/// <param name="From">The first key.</param>
/// <param name="FromRevision">The highest revision of that key.</param>
/// <param name="To">The first key after the range. Empty if the range has no end.</param>
/// <param name="Revision">The highest revision of all keys.</param>
internal sealed record IndexRangeRequest(
    long Number, ReadOnlyMemory<byte> From, long FromRevision, ReadOnlyMemory<byte> To, long Revision)
    : ValueMessage
{
    /// <summary>A member that has compacted beyond this revision must refuse. It is -1 before the first compaction.</summary>
    public long MaxCompacted { get; init; }

    /// <summary>Like <see cref="MaxCompacted"/>, for the keys of journals.</summary>
    public long MaxJournalsCompacted { get; init; }
}

internal readonly record struct RangeVersion(
    ReadOnlyMemory<byte> Key, long Revision, long CreateRevision, long Version, long Lease, ReadOnlyMemory<byte> Value);

/// <summary>The first of the requested versions, by key and newest first. A refusal is empty, and not the last.</summary>
internal sealed record IndexRangeReply(long Number, ImmutableArray<RangeVersion> Versions, bool IsLast) : ValueMessage
{
    public const int MaxVersions = 8192;
}
