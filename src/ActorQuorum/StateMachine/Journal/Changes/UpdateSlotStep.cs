using ActorQuorum.Commands;
using ActorQuorum.StateMachine.Journal.Slots;

namespace ActorQuorum.StateMachine.Journal.Changes;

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

    public static UpdateSlotStep Read(ref PackedReader reader, ReadOnlyMemory<byte> request)
    {
        var change = new UpdateSlotStep(reader.Name(request), reader.Number(), reader.Bytes(request));
        return change.Value.Length <= ProjectionSlot.MaxValueBytes ? change : throw reader.Corrupt();
    }

    public void WriteTo(PackedWriter request) => request.Number(Kind).Bytes(Name.Span).Number(ModifiedAt).Bytes(Value.Span);

    public ChangeResult Apply(JournalChangeContext context)
    {
        var keys = new SlotKeys(context.Keys, Name);
        if ((context.Find(keys.Slot)?.ModRevision ?? 0) != ModifiedAt) return ChangeResult.Outdated;

        // Each projection has two keys: its slot and its counters.
        if (ModifiedAt == 0 && context.Index.Count(SlotKeys.GetAll(context.Keys)) >= 2 * ProjectionSlot.MaxPerJournal)
            return ChangeResult.TooManySlots;
        if (context.Find(keys.Counters) is null) context.Put(keys.Counters, default(SlotCounters).Encode());
        context.Put(keys.Slot, Value.ToArray());
        return ChangeResult.Done;
    }
}
