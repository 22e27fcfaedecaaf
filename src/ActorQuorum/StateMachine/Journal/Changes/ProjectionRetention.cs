using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using Google.Protobuf;

namespace ActorQuorum.StateMachine.Journal.Changes;

/// <summary>
/// Retains deleted journal events for the projections that have not processed them yet. Each projection has a slot
/// (<see cref="ProjectionSlot"/>), which stores its position like a PostgreSQL replication slot. <see cref="DeleteEventsStep"/> calls this
/// class.
/// </summary>
/// <remarks>
/// Each such projection gets its own copy of the event record, up to the slot's size limit. The copy is written in the same revision as the
/// delete, so a projection that reads the index first and the copies second misses nothing. Recoveries and queries never see the copies.
/// </remarks>
internal static class ProjectionRetention
{
    /// <summary>
    /// Returns the copies and counters to write, or null if no slot retains events. It changes nothing. <paramref name="batch"/> deletes
    /// whole event records, whereas <paramref name="trim"/> deletes only the first events of one record.
    /// </summary>
    public static OrderedDictionary<ByteString, byte[]>? Plan(JournalChangeContext context, DeleteBatch? batch, RecordTrim? trim)
    {
        if (ReadSlots(context) is not { } slots) return null;
        OrderedDictionary<ByteString, byte[]> writes = [];
        foreach (var (keys, slot, storedCounters) in slots)
        {
            var tag = slot.Tag is null ? default : KeyName.Of(slot.Tag);
            if ((batch ?? ToDeleteBatch(context, trim, tag)) is not { } deleted) continue;
            var counters = storedCounters;
            foreach (var entry in deleted.Entries.Where(entry => entry.Tag.Span.SequenceEqual(tag.Span)))
            {
                if (deleted.FindOffset(context.Index, entry) is not { } offset) continue;
                if (!slot.Needs(deleted.Id, offset))
                {
                    counters = Drop(context, counters, deleted.Id, offset);
                    continue;
                }

                var key = keys.GetRetainedKey(offset, deleted.Id, entry.LastSequenceNr);

                // Keep an existing copy, because one that was made before a trim has more events.
                if (writes.ContainsKey(key) || context.Find(key) is not null) continue;
                if (context.Find(context.Keys.Record(deleted.Id, entry.LastSequenceNr)) is not { } record) continue;
                if (TryReserve(ref counters, slot, record.ValueLength)) writes[key] = record.Value.ToArray();
                else counters = Drop(context, counters, deleted.Id, offset);
            }

            if (counters != storedCounters) writes[keys.Counters] = counters.Encode();
        }

        return writes;
    }

    /// <summary>Returns the size of the new copies, minus the size of the records that are deleted entirely.</summary>
    public static long MeasureGrowth(JournalChangeContext context, OrderedDictionary<ByteString, byte[]> writes, DeleteBatch? batch)
    {
        var kept = context.Keys.Key(SlotKeys.RetainedLetter);
        var added = writes.Where(write => write.Key.Span.StartsWith(kept.Span))
            .Sum(copy => (long)SlotCounters.KeyBytes + copy.Value.Length);
        var freed = batch?.Entries.Where(entry => entry.Tag.Span.IsEmpty)
            .Sum(entry => (long)SlotCounters.KeyBytes + context.Find(context.Keys.Record(batch.Id, entry.LastSequenceNr))?.ValueLength);
        return added - (freed ?? 0);
    }

    public static void Store(JournalChangeContext context, OrderedDictionary<ByteString, byte[]> writes)
    {
        foreach (var (key, value) in writes) context.Put(key, value);
    }

    /// <summary>
    /// Stores an erasure notice for each slot that has space for it. The erasure drops the ID's events, all of which precede the notice.
    /// </summary>
    public static void LeaveNotices(JournalChangeContext context, KeyName id, string persistenceId)
    {
        if (ReadSlots(context) is not { } slots) return;
        var offset = context.IssueOffset();
        var notice = new PackedWriter().Text(persistenceId).Written.ToArray();
        foreach (var (keys, slot, stored) in slots)
        {
            var counters = Drop(context, stored, id, offset) with { Erasures = stored.Erasures + 1 };
            if (TryReserve(ref counters, slot, notice.Length)) context.Put(keys.GetNoticeKey(offset, id), notice);
            context.Put(keys.Counters, counters.Encode());
        }
    }

    /// <summary>Records that the event or notice at an offset can no longer be read.</summary>
    public static SlotCounters Drop(JournalChangeContext context, SlotCounters counters, KeyName id, long offset) =>
        context.RecordsDroppedEvents ? counters with { Dropped = counters.Dropped.Add(id, offset) } : counters;

    /// <summary>Increments the erasure counter of each slot.</summary>
    public static void CountErasure(JournalChangeContext context)
    {
        foreach (var (keys, _, counters) in ReadSlots(context) ?? [])
            context.Put(keys.Counters, (counters with { Erasures = counters.Erasures + 1 }).Encode());
    }

    public static SlotCounters ReadCounters(JournalChangeContext context, SlotKeys keys) =>
        context.Find(keys.Counters) is { } stored ? SlotCounters.Decode(stored.Key, stored.Value.Span) : default;

    /// <summary>Counts a value as retained if it fits within the slot's limit, and otherwise as a loss.</summary>
    private static bool TryReserve(ref SlotCounters counters, ProjectionSlot slot, long valueBytes)
    {
        var keptBytes = counters.KeptBytes + SlotCounters.KeyBytes + valueBytes;
        var fits = keptBytes <= slot.MaxKeptBytes;
        counters = fits ? counters with { KeptBytes = keptBytes } : counters with { Losses = counters.Losses + 1 };
        return fits;
    }

    /// <summary>
    /// Describes a trim as a delete of its whole record, so that both are handled alike. Returns null if there is no trim or no record.
    /// </summary>
    private static DeleteBatch? ToDeleteBatch(JournalChangeContext context, RecordTrim? trim, KeyName tag)
    {
        if (trim is null || context.Find(context.Keys.Record(trim.Id, trim.LastSequenceNr)) is not { } record) return null;
        var epoch = (int)new PackedReader(record.Key, record.Value.Span).Number();
        return new(context.Keys, trim.Id, [new(tag, epoch, record.CreateRevision, trim.LastSequenceNr)]);
    }

    /// <summary>Returns the slots that retain events, or null if there are none.</summary>
    private static List<(SlotKeys Keys, ProjectionSlot Slot, SlotCounters Counters)>? ReadSlots(JournalChangeContext context)
    {
        if (!context.HasProjections) return null;
        List<(SlotKeys, ProjectionSlot, SlotCounters)>? slots = null;
        using var scan = context.Index.Scan(SlotKeys.GetAll(context.Keys));

        // Each projection has two keys in this range: its slot and its counters.
        for (var count = 0; count < 2 * ProjectionSlot.MaxPerJournal && scan.MoveNext(); count++)
        {
            var stored = scan.Current;
            if (SlotKeys.FromKey(context.Keys, stored.Key) is not { } keys || stored.ValueLength > ProjectionSlot.MaxValueBytes) continue;
            try
            {
                var reader = new PackedReader(stored.Key, stored.Value.Span);
                var slot = ProjectionSlot.Read(ref reader);
                if (slot.MaxKeptBytes > 0) (slots ??= []).Add((keys, slot, ReadCounters(context, keys)));
            }
            catch (InvalidDataException)
            {
                // A corrupt slot must not prevent deletes and erasures. Its projection reports the corruption.
            }
        }

        return slots;
    }
}
