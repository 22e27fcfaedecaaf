using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Mvcc;
using Google.Protobuf;

namespace ActorQuorum.StateMachine.Journal;

/// <summary>
/// The context in which an <see cref="IJournalStep"/> is applied: it gives the step access to one journal's keys at the new revision, and
/// tracks whether the step wrote anything.
/// </summary>
internal sealed class JournalChangeContext(IKeyIndex index, PersistenceKeys keys, long revision, SliceAssignment? share, long raftId)
{
    public IKeyIndex Index => index;

    public PersistenceKeys Keys => keys;

    public long Revision => revision;

    /// <summary>The slices (groups of persistence IDs) assigned to this cluster, or null for a journal on one cluster.</summary>
    public SliceAssignment? Share => share;

    /// <summary>The current Raft cluster ID.</summary>
    public long RaftId => raftId;

    /// <summary>
    /// Whether this cluster of a sharded journal was restored from a backup, which changes its Raft cluster ID, and has not been accepted
    /// back yet.
    /// </summary>
    public bool IsRestored => share is not null && share.RaftId != raftId;

    /// <summary>Whether the feature level permits projections.</summary>
    public bool HasProjections { get; init; }

    /// <summary>Whether the feature level permits <see cref="SlotCounters.Dropped"/>.</summary>
    public bool RecordsDroppedEvents { get; init; }

    /// <summary>See <see cref="IssueContext.SkippedTo"/>.</summary>
    public long? SkippedTo { get; init; }

    /// <inheritdoc cref="JournalChange.AvailableBytes"/>
    public long AvailableBytes { get; init; }

    public bool HasChanged { get; set; }

    public bool Owns(KeyName id) => share?.Owns(Slices.Of(id)) ?? true;

    /// <exception cref="InvalidDataException">The record is corrupt.</exception>
    public IdRecord ReadRecord(KeyName id) =>
        Find(keys.Head(id)) is { } head ? IdRecord.Decode(head.Key, head.Value.Span, head.CreateRevision) : IdRecord.None;

    public KeyVersion? Find(ByteString key) => index.FindLive(key.Span);

    /// <summary>Issues an offset after all stored events.</summary>
    /// <exception cref="InvalidDataException">The stored offsets are corrupt. The index is then unchanged.</exception>
    public long IssueOffset() => OffsetIssuer.IssueOne(index, keys, new(revision, raftId, Time: 0, SkippedTo));

    public void Put(KeyName id, IdRecord record) => Put(keys.Head(id), record.Encode());

    public void Put(ByteString key, byte[] value)
    {
        index.Put(key.Span, value, revision);
        HasChanged = true;
    }
}
