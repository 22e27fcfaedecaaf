using ActorQuorum.Commands;

namespace ActorQuorum.JournalFormats;

/// <summary>
/// A journal step that creates or updates a <see cref="ProjectionSlot"/> (the stored position of a projection) with a compare-and-swap. It
/// is accepted even when the store is full, because advancing a slot allows retained events to be freed.
/// </summary>
/// <param name="Name">The name of the projection.</param>
/// <param name="ModifiedAt">The expected modification revision of the slot, or zero for a new slot.</param>
/// <param name="Value">The new value, which begins with an encoded <see cref="ProjectionSlot"/>.</param>
internal sealed record UpdateSlotStep(KeyName Name, long ModifiedAt, ReadOnlyMemory<byte> Value) : IJournalStep
{
    public const int Kind = 6;

    public static UpdateSlotStep Read(ref PackedReader reader)
    {
        var change = new UpdateSlotStep(reader.Name(), reader.Number(), reader.Memory());
        return change.Value.Length <= ProjectionSlot.MaxValueBytes ? change : throw reader.Corrupt();
    }

    public void WriteTo(PackedWriter request) => request.Number(Kind).Bytes(Name.Span).Number(ModifiedAt).Bytes(Value.Span);
}
