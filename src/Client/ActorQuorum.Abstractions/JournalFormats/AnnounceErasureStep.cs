using ActorQuorum.Commands;

namespace ActorQuorum.JournalFormats;

/// <summary>
/// The first step of an erasure, in the cluster that owns the persistence ID. It marks the ID like <see cref="BeginErasureStep"/>, and
/// leaves each projection a notice whose offset lies after all of the ID's events, and before any that it gets if it is used again.
/// </summary>
/// <param name="PersistenceId">The persistence ID, which is all that a notice holds.</param>
/// <param name="Id">The persistence ID as it is encoded in keys.</param>
/// <param name="ModifiedAt">
/// For a repair, the modification revision that the ID's record must still have, because a later event would not be in the export. Zero
/// means that there must be no record, and null that there is no condition.
/// </param>
internal sealed record AnnounceErasureStep(string PersistenceId, KeyName Id, long? ModifiedAt) : IJournalStep
{
    public const int Kind = 8;

    public static AnnounceErasureStep Read(ref PackedReader reader) =>
        new(reader.Text(), reader.Name(), reader.IsAtEnd ? null : reader.Number());

    public void WriteTo(PackedWriter request)
    {
        request.Number(Kind).Text(PersistenceId).Bytes(Id.Span);
        if (ModifiedAt is { } revision) request.Number(revision);
    }
}
