using ActorQuorum.Commands;

namespace ActorQuorum.JournalFormats;

/// <summary>
/// The last step of an erasure for a repair. Instead of removing the ID's record, it keeps the ID blocked, so that its actor cannot recover
/// empty before the import. It also records the <see cref="Repair"/> for queries.
/// </summary>
/// <param name="Id">The persistence ID, which must be marked as being erased.</param>
/// <param name="Tags">See <see cref="Repair.Tags"/>.</param>
internal sealed record AwaitRepairStep(KeyName Id, long Tags) : IJournalStep
{
    public const int Kind = 9;

    public static AwaitRepairStep Read(ref PackedReader reader) => new(reader.Name(), reader.FixedNumber());

    public void WriteTo(PackedWriter request) => request.Number(Kind).Bytes(Id.Span).FixedNumber(Tags);
}
