using System.Runtime.InteropServices;
using ActorQuorum.Commands;
using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Transactions;
using Google.Protobuf;

namespace ActorQuorum.StateMachine.Appends;

/// <summary>The entry of a record in one index. Without a tag, it stands for the entry among all events, and for the record.</summary>
/// <param name="Tag">The tag, or the default name.</param>
/// <param name="Epoch">The record's epoch.</param>
/// <param name="Revision">The revision that has created the record.</param>
/// <param name="LastSequenceNr">The number in the record's key.</param>
internal readonly record struct DeletedEntry(KeyName Tag, int Epoch, long Revision, long LastSequenceNr);

/// <summary>
/// <see cref="CommandKind.DeleteEvents"/>: deletes records of one persistence id with their index entries, in one revision. With
/// transactions, the ids in a <see cref="SharedEntry"/> would compete for it. What is missing already is skipped.
/// </summary>
internal sealed record DeleteBatch(PersistenceKeys Keys, KeyName Id, List<DeletedEntry> Entries)
{
    /// <summary>No append writes a longer shared value.</summary>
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
    /// <exception cref="InvalidDataException">The entry is damaged.</exception>
    public long? FindOffset(IKeyIndex index, DeletedEntry entry)
    {
        var stored = index.TryFind(GetKey(entry), out var own) ? own.Newest : FindShared(index, entry);
        if (stored is not { ValueLength: <= MaxSharedBytes } || stored.CreateRevision != entry.Revision) return null;
        var key = ByteString.CopyFrom(stored.Key);
        var value = ByteString.CopyFrom(stored.Value.Span);
        var entries = SharedEntry.Read(Keys.Index(entry.Tag), new() { Key = key, Value = value, CreateRevision = entry.Revision });
        return entries.FindAll(next => next.Names(Id, entry.LastSequenceNr)) is [var found] ? found.LastOffset : null;
    }

    /// <param name="index">The index.</param>
    /// <param name="revision">The new revision.</param>
    /// <param name="canErase">
    /// Whether ids can be erased. A shared key must then lose the name of a deleted entry. And an id can begin again, so only the revision
    /// tells its old records from its new ones.
    /// </param>
    /// <exception cref="InvalidDataException">A stored value is damaged. All are read before the first change.</exception>
    public WriteOutcome Apply(IKeyIndex index, long revision, bool canErase)
    {
        OrderedDictionary<KeyVersion, List<IndexEntry>> changes = new(KeyVersion.Identity);
        Dictionary<KeyVersion, DeletedEntry> misnamed = new(KeyVersion.Identity);
        foreach (var entry in Entries)
        {
            if (entry.Tag.Span.IsEmpty && Find(Keys.Record(Id, entry.LastSequenceNr).Span, entry) is { } record) changes[record] = [];
            if (Find(GetKey(entry), entry) is { } own)
            {
                changes[own] = [];
            }
            else if (FindShared(index, entry) is { ValueLength: <= MaxSharedBytes } shared)
            {
                var rest = changes.GetValueOrDefault(shared) ?? SharedEntry.Decode(shared.Key, shared.Value, entry.Epoch, entry.Revision);
                var removed = rest.RemoveAll(other => other.Names(Id, entry.LastSequenceNr));
                if (canErase && shared.HasKey(GetSharedKey(entry, Id, entry.LastSequenceNr))) misnamed[shared] = entry;
                if (removed > 0 || misnamed.ContainsKey(shared)) changes[shared] = rest;
            }
        }

        var scratch = new PackedWriter();
        foreach (var (version, rest) in changes)
        {
            if (rest.Count == 0)
            {
                index.Delete(version, revision);
                continue;
            }

            var value = SharedEntry.Encode(CollectionsMarshal.AsSpan(rest), scratch);
            if (misnamed.TryGetValue(version, out var entry))
                index.Rename(version, GetSharedKey(entry, rest[^1].Id, rest[^1].LastSequenceNr), value, revision);
            else index.Put(version.Key, value, revision);
        }

        return new(null, HasChanged: changes.Count > 0);

        KeyVersion? Find(ReadOnlySpan<byte> key, DeletedEntry entry) =>
            index.TryFind(key, out var found) && (!canErase || found.Newest.CreateRevision == entry.Revision) ? found.Newest : null;
    }

    private static DeletedEntry ReadEntry(ref PackedReader reader, ReadOnlyMemory<byte> request) =>
        new(Tag: new(reader.Bytes(request)), Epoch: (int)reader.Number(), Revision: reader.Number(), LastSequenceNr: reader.Number());

    private byte[] GetSharedKey(DeletedEntry entry, KeyName id, long lastSequenceNr) =>
        SharedEntry.GetKey(Keys.Index(entry.Tag), entry.Epoch, entry.Revision, id, lastSequenceNr);

    private KeyVersion? FindShared(IKeyIndex index, DeletedEntry entry)
    {
        using var scan = index.Scan(SharedEntry.Search(Keys.Index(entry.Tag), entry.Epoch, entry.Revision, Id, entry.LastSequenceNr));
        return scan.MoveNext() ? scan.Current.Newest : null;
    }
}
