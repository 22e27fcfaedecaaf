using System.Runtime.InteropServices;
using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Transactions;
using Google.Protobuf;

namespace ActorQuorum.StateMachine.Journal;

/// <summary>Applies the deletes of journal events to the key index: a <see cref="DeleteBatch"/> or a <see cref="RecordTrim"/>.</summary>
internal static class DeleteApplier
{
    /// <summary>An upper bound for the value of a <see cref="SharedIndexEntry"/> that an append writes.</summary>
    private const int MaxSharedBytes = 2048;

    /// <summary>Returns the offset of the record's last event, or null if the index lacks the entry.</summary>
    /// <exception cref="InvalidDataException">The entry is corrupt.</exception>
    public static long? FindOffset(this DeleteBatch batch, IKeyIndex index, DeletedEntry entry)
    {
        var stored = index.FindLive(batch.GetKey(entry)) ?? FindShared(batch, index, entry);
        if (stored is not { ValueLength: <= MaxSharedBytes } || stored.CreateRevision != entry.Revision) return null;
        var key = ByteString.CopyFrom(stored.Key);
        var value = ByteString.CopyFrom(stored.Value.Span);
        var entries = SharedIndexEntry.Read(
            batch.Keys.Index(entry.Tag), new() { Key = key, Value = value, CreateRevision = entry.Revision });
        return entries.FindAll(next => next.RefersTo(batch.Id, entry.LastSequenceNr)) is [var found] ? found.LastOffset : null;
    }

    /// <summary>Deletes the records and their index entries.</summary>
    /// <param name="batch">The entries to delete.</param>
    /// <param name="index">The index.</param>
    /// <param name="revision">The new revision.</param>
    /// <param name="canErase">
    /// Whether the feature level allows erasing a persistence ID, which must leave no trace of the ID. This has two effects. A shared key
    /// is renamed when its last entry is deleted, because the key contains that entry's ID. And a key is deleted only if its create
    /// revision matches the entry, because an erased ID can be reused for new events.
    /// </param>
    /// <exception cref="InvalidDataException">A stored value is corrupt. The index is then unchanged.</exception>
    public static WriteOutcome Apply(this DeleteBatch batch, IKeyIndex index, long revision, bool canErase)
    {
        // First compute which entries remain in each affected key, where an empty list means that the key is deleted. Write only
        // afterwards, so that a corrupt value leaves the index unchanged.
        OrderedDictionary<KeyVersion, List<IndexEntry>> changes = new(KeyVersion.Identity);
        Dictionary<KeyVersion, DeletedEntry> toRename = new(KeyVersion.Identity);
        foreach (var entry in batch.Entries)
        {
            if (entry.Tag.Span.IsEmpty && Find(batch.Keys.Record(batch.Id, entry.LastSequenceNr).Span, entry) is { } record)
                changes[record] = [];
            if (Find(batch.GetKey(entry), entry) is { } own)
            {
                changes[own] = [];
            }
            else if (FindShared(batch, index, entry) is { ValueLength: <= MaxSharedBytes } shared)
            {
                var remaining = changes.GetValueOrDefault(shared)
                    ?? SharedIndexEntry.Decode(shared.Key, shared.Value, entry.Epoch, entry.Revision);
                var removed = remaining.RemoveAll(other => other.RefersTo(batch.Id, entry.LastSequenceNr));
                if (canErase && shared.HasKey(GetSharedKey(batch, entry, batch.Id, entry.LastSequenceNr))) toRename[shared] = entry;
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
                index.Rename(version, GetSharedKey(batch, entry, remaining[^1].Id, remaining[^1].LastSequenceNr), value, revision);
            else index.Put(version.Key, value, revision);
        }

        return new(null, HasChanged: changes.Count > 0);

        KeyVersion? Find(ReadOnlySpan<byte> key, DeletedEntry entry) =>
            index.FindLive(key) is { } found && (!canErase || found.CreateRevision == entry.Revision) ? found : null;
    }

    /// <summary>Changes nothing if the record is missing, or if its events are already deleted.</summary>
    /// <exception cref="InvalidDataException">The record is corrupt.</exception>
    public static WriteOutcome Apply(this RecordTrim trim, IKeyIndex index, long revision)
    {
        var key = trim.Keys.Record(trim.Id, trim.LastSequenceNr).Span;
        if (index.FindLive(key) is not { } record || trim.Trim(key, record.Value.Span) is not { } rest) return new(null);
        index.Put(key, rest, revision);
        return new(null, HasChanged: true);
    }

    private static byte[] GetSharedKey(DeleteBatch batch, DeletedEntry entry, KeyName id, long lastSequenceNr) =>
        SharedIndexEntry.GetKey(batch.Keys.Index(entry.Tag), entry.Epoch, entry.Revision, id, lastSequenceNr);

    /// <summary>Returns the only shared key that can contain the entry, or null.</summary>
    private static KeyVersion? FindShared(DeleteBatch batch, IKeyIndex index, DeletedEntry entry)
    {
        using var scan = index.Scan(
            SharedIndexEntry.GetSearchRange(batch.Keys.Index(entry.Tag), entry.Epoch, entry.Revision, batch.Id, entry.LastSequenceNr));
        return scan.MoveNext() ? scan.Current : null;
    }
}
