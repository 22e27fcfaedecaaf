using ActorQuorum.Commands;

namespace ActorQuorum.JournalFormats;

/// <summary>
/// A journal step that stores the metadata of a persistence ID (its <see cref="IdRecord"/>) in the cluster that owns the ID. The record is
/// either created by an import, or copied from the previous owner after a sharded journal has reassigned the ID to this cluster.
/// </summary>
/// <param name="PersistenceId">The persistence ID. It is needed only if the record has events.</param>
/// <param name="Id">The persistence ID as it is encoded in keys.</param>
/// <param name="Record">The record.</param>
/// <param name="IsImport">True for an import, which requires that the persistence ID has no events yet.</param>
internal sealed record StoreIdRecordStep(string PersistenceId, KeyName Id, IdRecord Record, bool IsImport) : IJournalStep
{
    public const int Kind = 0;

    public static StoreIdRecordStep Read(ref PackedReader reader) =>
        new(reader.Text(), reader.Name(), IdRecord.Decode(default, reader.Bytes(), createdAt: 0), reader.Number() != 0);

    public void WriteTo(PackedWriter request) =>
        request.Number(Kind).Text(PersistenceId).Bytes(Id.Span).Bytes(Record.Encode()).Number(IsImport ? 1 : 0);
}
