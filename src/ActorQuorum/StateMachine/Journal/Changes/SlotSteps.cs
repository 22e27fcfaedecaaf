using ActorQuorum.JournalFormats;

namespace ActorQuorum.StateMachine.Journal.Changes;

/// <summary>Applies the journal steps that change a projection's <see cref="ProjectionSlot"/> and the events retained for it.</summary>
internal static class SlotSteps
{
    public static ChangeResult Apply(UpdateSlotStep step, JournalChangeContext context)
    {
        var keys = new SlotKeys(context.Keys, step.Name);
        if ((context.Find(keys.Slot)?.ModRevision ?? 0) != step.ModifiedAt) return ChangeResult.Outdated;

        // Each projection has two keys: its slot and its counters.
        if (step.ModifiedAt == 0 && context.Index.Count(SlotKeys.GetAll(context.Keys)) >= 2 * ProjectionSlot.MaxPerJournal)
            return ChangeResult.TooManySlots;
        if (context.Find(keys.Counters) is null) context.Put(keys.Counters, default(SlotCounters).Encode());
        context.Put(keys.Slot, step.Value.ToArray());
        return ChangeResult.Done;
    }

    public static ChangeResult Apply(ReleaseRetainedEventsStep step, JournalChangeContext context)
    {
        var keys = new SlotKeys(context.Keys, step.Name);
        if (step.ModifiedAt != 0 && context.Find(keys.Slot)?.ModRevision != step.ModifiedAt) return ChangeResult.Outdated;
        var counters = ProjectionRetention.ReadCounters(context, keys);
        var freedBytes = 0L;
        foreach (var record in step.Records)
        {
            var kept = context.Find(keys.GetRetainedKey(record.LastOffset, record.Id, record.LastSequenceNr))
                ?? context.Find(keys.GetNoticeKey(record.LastOffset, record.Id));
            if (kept is null) continue;
            counters = ProjectionRetention.Drop(context, counters, record.Id, record.LastOffset);
            freedBytes += SlotCounters.KeyBytes + kept.ValueLength;
            context.Index.Delete(kept, context.Revision);
        }

        if (freedBytes > 0)
            context.Put(keys.Counters, (counters with { KeptBytes = Math.Max(0, counters.KeptBytes - freedBytes) }).Encode());
        return ChangeResult.Done;
    }
}
