using System.Runtime.InteropServices;
using ActorQuorum.Commands;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Transactions;
using Google.Protobuf;

namespace ActorQuorum.StateMachine.Journal;

/// <summary>
/// Identifies an entry to delete from one of the journal's indexes. An entry without a tag is in the all-events index, and deleting it
/// deletes the event record too.
/// </summary>
/// <param name="Tag">The tag, or the default value for the all-events index.</param>
/// <param name="Epoch">The number of the epoch (a group of consecutive journal writes) with which the index key begins.</param>
/// <param name="Revision">The revision that created the event record.</param>
/// <param name="LastSequenceNr">The sequence number of the record's last event, which is part of its key.</param>
internal readonly record struct DeletedEntry(KeyName Tag, int Epoch, long Revision, long LastSequenceNr);

/// <summary>
/// The request of <see cref="CommandKind.DeleteEvents"/>, which deletes event records of one persistence ID together with their index
/// entries, in one revision. Keys that are already missing are skipped.
/// </summary>
/// <remarks>
/// This is a dedicated command because one index key can hold entries of several persistence IDs (a <see cref="SharedIndexEntry"/>), so
/// their transactions would conflict on it. Such a key is rewritten with its remaining entries.
/// </remarks>
internal sealed record DeleteBatch(PersistenceKeys Keys, KeyName Id, List<DeletedEntry> Entries)
{
    /// <summary>An upper bound for the value of a <see cref="SharedIndexEntry"/> that an append writes.</summary>
    private const int MaxSharedBytes = 2048;

    /// <summary>Returns null if the request is malformed, or exceeds a limit.</summary>
    public static DeleteBatch? Read(ReadOnlyMemory<byte> request)
    {
        try
        {
            var reader = new PackedReader(default, request.Span);
            var prefix = reader.Text();
            var id = reader.Name(request);
            List<DeletedEntry> entries = [];
            while (!reader.IsAtEnd && entries.Count < AppendBatch.MaxKeys) entries.Add(ReadEntry(ref reader, request));
            var isValid = entries.TrueForAll(entry => (entry.Tag.Span.IsEmpty || entry.Tag.IsValid) && entry.Revision > 0);
            return isValid && reader.IsAtEnd && PersistenceKeys.IsName(prefix) ? new(new(prefix), id, entries) : null;
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    public PackedWriter Encode()
    {
        var request = new PackedWriter().Text(Keys.Prefix).Bytes(Id.Span);
        foreach (var entry in Entries)
            request.Bytes(entry.Tag.Span).Number(entry.Epoch).Number(entry.Revision).Number(entry.LastSequenceNr);
        return request;
    }

    /// <summary>Returns the key that an entry has if it is not shared.</summary>
    public byte[] GetKey(DeletedEntry entry) =>
        [.. Keys.WriteIndexKey(stackalloc byte[PersistenceKeys.MaxKeyBytes], entry.Tag, entry.Epoch, Id, entry.LastSequenceNr)];

    /// <summary>Returns the offset of the record's last event, or null if the index lacks the entry.</summary>
    /// <exception cref="InvalidDataException">The entry is corrupt.</exception>
    public long? FindOffset(IKeyIndex index, DeletedEntry entry)
    {
        var stored = index.TryFind(GetKey(entry), out var own) ? own.Newest : FindShared(index, entry);
        if (stored is not { ValueLength: <= MaxSharedBytes } || stored.CreateRevision != entry.Revision) return null;
        var key = ByteString.CopyFrom(stored.Key);
        var value = ByteString.CopyFrom(stored.Value.Span);
        var entries = SharedIndexEntry.Read(Keys.Index(entry.Tag), new() { Key = key, Value = value, CreateRevision = entry.Revision });
        return entries.FindAll(next => next.RefersTo(Id, entry.LastSequenceNr)) is [var found] ? found.LastOffset : null;
    }

    /// <summary>Deletes the records and their index entries.</summary>
    /// <param name="index">The index.</param>
    /// <param name="revision">The new revision.</param>
    /// <param name="canErase">
    /// Whether the feature level allows erasing a persistence ID, which must leave no trace of the ID. This has two effects. A shared key
    /// is renamed when its last entry is deleted, because the key contains that entry's ID. And a key is deleted only if its create
    /// revision matches the entry, because an erased ID can be reused for new events.
    /// </param>
    /// <exception cref="InvalidDataException">A stored value is corrupt. The index is then unchanged.</exception>
    public WriteOutcome Apply(IKeyIndex index, long revision, bool canErase)
    {
        // First compute which entries remain in each affected key, where an empty list means that the key is deleted. Write only
        // afterwards, so that a corrupt value leaves the index unchanged.
        OrderedDictionary<KeyVersion, List<IndexEntry>> changes = new(KeyVersion.Identity);
        Dictionary<KeyVersion, DeletedEntry> toRename = new(KeyVersion.Identity);
        foreach (var entry in Entries)
        {
            if (entry.Tag.Span.IsEmpty && Find(Keys.Record(Id, entry.LastSequenceNr).Span, entry) is { } record) changes[record] = [];
            if (Find(GetKey(entry), entry) is { } own)
            {
                changes[own] = [];
            }
            else if (FindShared(index, entry) is { ValueLength: <= MaxSharedBytes } shared)
            {
                var remaining = changes.GetValueOrDefault(shared)
                    ?? SharedIndexEntry.Decode(shared.Key, shared.Value, entry.Epoch, entry.Revision);
                var removed = remaining.RemoveAll(other => other.RefersTo(Id, entry.LastSequenceNr));
                if (canErase && shared.HasKey(GetSharedKey(entry, Id, entry.LastSequenceNr))) toRename[shared] = entry;
                if (removed > 0 || toRename.ContainsKey(shared)) changes[shared] = remaining;
            }
        }

        var scratch = new PackedWriter();
        foreach (var (version, remaining) in changes)
        {
            if (remaining.Count == 0)
            {
                index.Delete(version, revision);
                continue;
            }

            var value = SharedIndexEntry.Encode(CollectionsMarshal.AsSpan(remaining), scratch);
            if (toRename.TryGetValue(version, out var entry))
                index.Rename(version, GetSharedKey(entry, remaining[^1].Id, remaining[^1].LastSequenceNr), value, revision);
            else index.Put(version.Key, value, revision);
        }

        return new(null, HasChanged: changes.Count > 0);

        KeyVersion? Find(ReadOnlySpan<byte> key, DeletedEntry entry) =>
            index.TryFind(key, out var found) && (!canErase || found.Newest.CreateRevision == entry.Revision) ? found.Newest : null;
    }

    private static DeletedEntry ReadEntry(ref PackedReader reader, ReadOnlyMemory<byte> request) =>
        new(Tag: new(reader.Bytes(request)), Epoch: (int)reader.Number(), Revision: reader.Number(), LastSequenceNr: reader.Number());

    private byte[] GetSharedKey(DeletedEntry entry, KeyName id, long lastSequenceNr) =>
        SharedIndexEntry.GetKey(Keys.Index(entry.Tag), entry.Epoch, entry.Revision, id, lastSequenceNr);

    /// <summary>Returns the only shared key that can contain the entry, or null.</summary>
    private KeyVersion? FindShared(IKeyIndex index, DeletedEntry entry)
    {
        using var scan = index.Scan(
            SharedIndexEntry.GetSearchRange(Keys.Index(entry.Tag), entry.Epoch, entry.Revision, Id, entry.LastSequenceNr));
        return scan.MoveNext() ? scan.Current.Newest : null;
    }
}
