using ActorQuorum.Commands;

namespace ActorQuorum.JournalFormats;

/// <summary>
/// A journal step that begins to erase a persistence ID, which means removing it without a trace. It marks the <see cref="IdRecord"/>, so
/// that writes and recoveries are rejected until the erasure finally removes the record. The ID's owner gets an
/// <see cref="AnnounceErasureStep"/> instead, except in logs from before that step.
/// </summary>
/// <param name="Id">The persistence ID.</param>
/// <param name="RequiresOwnership">
/// Whether this cluster must own the persistence ID. If false, the step only marks a record that already exists, as is needed in a former
/// owner.
/// </param>
internal sealed record BeginErasureStep(KeyName Id, bool RequiresOwnership) : IJournalStep
{
    public const int Kind = 3;

    public static BeginErasureStep Read(ref PackedReader reader) => new(reader.Name(), reader.Number() != 0);

    public void WriteTo(PackedWriter request) => request.Number(Kind).Bytes(Id.Span).Number(RequiresOwnership ? 1 : 0);
}
