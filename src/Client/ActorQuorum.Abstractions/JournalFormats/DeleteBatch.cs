using ActorQuorum.Commands;

namespace ActorQuorum.JournalFormats;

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
    /// <summary>Returns null if the request is malformed, or exceeds a limit.</summary>
    public static DeleteBatch? Read(ReadOnlyMemory<byte> request) => PackedReader.TryParse<DeleteBatch>(request, static (ref reader) =>
    {
        var batch = new DeleteBatch(reader.Keys(), reader.Name(), []);
        while (!reader.IsAtEnd && batch.Entries.Count < AppendBatch.MaxKeys)
            batch.Entries.Add(
                new(Tag: new(reader.Memory()), Epoch: (int)reader.Number(), Revision: reader.Number(), LastSequenceNr: reader.Number()));
        return batch.Entries.TrueForAll(entry => (entry.Tag.Span.IsEmpty || entry.Tag.IsValid) && entry.Revision > 0) ? batch : null;
    });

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
}
