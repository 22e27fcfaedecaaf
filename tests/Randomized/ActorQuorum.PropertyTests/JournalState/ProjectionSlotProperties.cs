using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.Tests.Models;
using Google.Protobuf;

namespace ActorQuorum.PropertyTests.JournalState;

/// <summary>
/// Changes the slots of projections while events are deleted, trimmed and erased, and compares each result with a model. A slot records a
/// projection's position, and must get one copy of each deleted record that the projection still needs, or count a loss.
/// </summary>
internal sealed class ProjectionSlotProperties(Random random)
{
    private readonly BareJournal _journal = new();
    private readonly List<Written> _records = [];
    private readonly Projection[] _projections = [new("p"), new("q"), new("r")];
    private readonly Dictionary<string, long> _heads = new() { ["a"] = 0, ["b"] = 0 };
    private readonly HashSet<string> _erased = [];
    private string _lastStep = "none";

    private static PersistenceKeys Keys => BareJournal.Keys;

    private Check.Invariants Invariants => field ??= new(() =>
        $"revision {_journal.Store.Revision}, level {_journal.Store.Level}, last step: {_lastStep}, "
        + $"erased IDs: [{string.Join(", ", _erased)}], projections: [{string.Join("; ", _projections.AsEnumerable())}]");

    private bool HasProjections => _journal.Store.Level >= FeatureLevel.Projections;

    private IEnumerable<Projection> Keepers => _projections.Where(projection => HasProjections && projection.Slot?.MaxKeptBytes > 0);

    [PropertyTest("projection-slot-model", seeds: 2)]
    public static void A_projection_slot_keeps_each_needed_deleted_record_or_counts_a_loss(ulong seed)
    {
        var random = new Random((int)seed);
        for (var round = 0; round < 50; round++) new ProjectionSlotProperties(random).Run();
        new ProjectionSlotProperties(random).FillSlots();
    }

    private static byte[] Encode(ProjectionSlot slot) => slot.WriteTo(new()).Written.ToArray();

    private void Run()
    {
        _journal.Store.RaiseLevel(1, random.OneIn(6) ? FeatureLevel.IdRecords : FeatureLevel.Projections);
        Append();
        for (var step = 0; step < 60; step++)
        {
            if (random.OneIn(30)) _journal.Store.RaiseLevel(1, FeatureLevel.Projections);
            if (random.OneIn(40)) Erase(random.Pick("a", "unknown"));
            random.Pick<Action>(Append, ChangeSlot, Delete, Delete, Release)();
            foreach (var projection in _projections) Compare(projection);
        }
    }

    private void FillSlots()
    {
        _journal.Store.RaiseLevel(1, FeatureLevel.Projections);
        var value = Encode(new(null, 1, ProjectionSlot.At(0)));
        for (var number = 1; number <= 1025; number++)
            Expect(new UpdateSlotStep(KeyName.Of($"{number}"), 0, value), number <= 1024 ? "Done" : "TooManySlots");
        Expect(new UpdateSlotStep(KeyName.Of("1024"), _journal.Store.Revision, value), "Done");
        Append();
        Erase(_records[0].Id);
        Compare(new("1024") { Erasures = 1 });
    }

    private void Compare(Projection projection)
    {
        var kept = _journal.List(projection.Keys.Journal.Key(SlotKeys.RetainedLetter, projection.Keys.Name.Span))
            .Select(copy => (projection.Keys.ParseRetainedKey(copy.Key).LastOffset, copy.Value));
        Invariants.RequireEqual(
            "a slot has one copy of each deleted record that it needs and has space for",
            projection.Copies.Select(copy => (copy.Key, copy.Value.ToBase64())).ToList(),
            kept.Select(copy => (copy.LastOffset, copy.Value.ToBase64())).ToList(), projection);
        var account = SlotCounters.Decode(default, (_journal.Find(projection.Keys.Counters)?.Value ?? ByteString.Empty).Span);
        var expected = new SlotCounters(projection.KeptBytes, projection.Losses, projection.Erasures);
        Invariants.RequireEqual("a slot counts its copies' bytes, its losses and the erasures", expected, account, projection);
    }

    /// <summary>Returns whether the step is done. The answer is the name of a result, or a part of an error.</summary>
    private bool Expect(IJournalStep step, string answer, long? roomBytes = null)
    {
        var before = _journal.Store.Revision;
        var command = Command.Encode(CommandKind.ChangeJournal, new JournalChange(Keys, 0, step).Encode().Written, default);
        var result = _journal.Store.Apply(1, roomBytes is { } room ? JournalChange.StampAvailableBytes(command, room) : command);
        _lastStep = roomBytes is null ? $"{step}" : $"{step} with {roomBytes} free bytes";
        var actual = result.Error ?? $"{(ChangeResult)result.Payload.Span[0]}";
        Invariants.Require("a step has the model's result", actual.Contains(answer, StringComparison.OrdinalIgnoreCase), (answer, actual));
        if (answer != "Done") Invariants.RequireEqual("a rejected step changes nothing", before, _journal.Store.Revision);
        return answer == "Done";
    }

    private void Append()
    {
        var ids = random.GetItems<string>([.. _heads.Keys.Except(_erased)], random.Next(1, 4));
        var tags = random.Pick<string[]>([], ["t"], ["t", "u"]);
        var request = AppendBatch.Begin(Keys, ids.Length, 256, random.Pick(IndexPacking.On, IndexPacking.Off));
        foreach (var id in ids)
        {
            var value = BareJournal.EncodeEvents(id, _heads[id] + 1, 3, random.Next(40));
            AppendBatch.Write(request, KeyName.Of(id), _heads[id], _heads[id] + 3, tags, value);
            AppendBatch.WriteFingerprints(request, writer: 1, knownWriter: null);
            _heads[id] += 3;
        }

        _lastStep = $"append to {string.Join(", ", ids)}";
        var revision = _journal.Store.Apply(1, Command.Encode(CommandKind.Append, request.Written, default)).Revision;
        var added = _journal.List(Keys.AllIndex).Where(stored => stored.CreateRevision == revision);
        foreach (var entry in added.SelectMany(stored => SharedIndexEntry.Read(Keys.AllIndex, stored)))
            _records.Add(new(entry.Id.Text!, entry, [null, .. tags]));
    }

    private void ChangeSlot()
    {
        var projection = random.Pick(_projections);
        var border = Slices.Of(KeyName.Of("b")) - random.Next(2);
        var limit = random.OneIn(8) ? random.Pick(-1, 0, (1 << 30) + 1) : random.Pick(1 << 30, random.Next(1500));
        var slot = new ProjectionSlot(random.Pick(null, "t", "u"), limit, [new(border, PickOffset()), new(1023, PickOffset())]);
        if (random.OneIn(15)) slot.Positions.RemoveAt(1);
        var value = Encode(slot);
        if (random.OneIn(15)) Array.Resize(ref value, 65_536 + random.Next(2));
        var seen = random.OneIn(6) ? random.Pick(0, projection.ModifiedAt + 1) : projection.ModifiedAt;
        var answer = !HasProjections || value.Length > 65_536 ? Rejection.MalformedMessage.Error
            : seen == projection.ModifiedAt ? "Done" : "Outdated";

        // A tool that copies keys can store any slot.
        if (!Expect(new UpdateSlotStep(projection.Keys.Name, seen, value), answer))
            _journal.Store.Apply(1, BareJournal.Put(projection.Keys.Slot, value));
        var stored = _journal.Find(projection.Keys.Slot)?.Value.ToBase64();
        Invariants.RequireEqual("a slot is stored as it was sent", Convert.ToBase64String(value), stored, projection);
        projection.Slot = limit <= 1 << 30 && slot.Positions.Count == 2 && value.Length <= 65_536 ? slot : null;
        projection.ModifiedAt = _journal.Store.Revision;

        long PickOffset() => random.OneIn(2) ? 0 : random.Pick(_records).Entry.LastOffset - random.Next(2);
    }

    private void Erase(string id)
    {
        Expect(new BeginErasureStep(KeyName.Of(id), RequiresOwnership: false), "Done");
        if (_heads.GetValueOrDefault(id) == 0) return;
        _erased.Add(id);
        foreach (var projection in Keepers) projection.Erasures++;
    }

    private void Delete()
    {
        var record = random.Pick(_records);
        var (id, last, offset, revision) = record.Entry;
        var value = _journal.Find(Keys.Record(id, last))?.Value;
        var isTrim = random.OneIn(3);
        var isStaleEntry = !isTrim && random.OneIn(10);
        var tags = random.Pick<string?[]>([null, "t", "u"], [null, "t", "u"], ["t"], [null]);
        var needing = Keepers.Where(projection => value is not null && !isStaleEntry && !_erased.Contains(record.Id)
            && (isTrim || tags.Contains(projection.Slot!.Tag)) && projection.Needs(record)).ToList();
        var size = (256 + value?.Length) ?? 0;
        var fitting = needing.FindAll(projection => projection.KeptBytes + size <= projection.Slot!.MaxKeptBytes);
        var growth = size * (fitting.Count - (!isTrim && tags.Contains(null) ? 1 : 0));
        var room = random.Pick<long?>(null, 0, Math.Max(0, growth - random.Next(2)));

        var entry = new DeletedEntry(default, Epoch.GetNumber(offset), isStaleEntry ? 1 : revision, last);
        var entries = tags.Select(tag => tag is null ? entry : entry with { Tag = KeyName.Of(tag) }).ToList();
        if (room is null && fitting.Count == needing.Count && random.OneIn(2)) entries.Add(random.Pick(entries));
        var step = new DeleteEventsStep(
            id, _journal.Find(Keys.Head(id))!.CreateRevision, _erased.Contains(record.Id) ? DeleteEventsStep.Erasing : last)
        {
            Batch = isTrim ? null : new(Keys, id, entries), Trim = isTrim ? new(Keys, id, last, last - random.Next(1, 3)) : null,
        };
        if (random.OneIn(8)) Expect(step with { Batch = null, Trim = null }, "Done", roomBytes: 0);
        if (!Expect(step, growth > room ? "no room for their copies" : "Done", room)) return;
        foreach (var projection in fitting) projection.Copies.Add(offset, value!);
        foreach (var projection in needing.Except(fitting)) projection.Losses++;
        if (!isTrim && !isStaleEntry) record.Indexes.ExceptWith(tags);
        var exists = _journal.Find(Keys.Record(id, last)) is not null;
        Invariants.RequireEqual("a record exists while the index of all events has it", record.Indexes.Contains(null), exists, record);
    }

    private void Release()
    {
        var projection = random.Pick(_projections);
        var count = random.OneIn(20) ? 128 + random.Next(2) : random.Next(4);
        var entries = Enumerable.Range(0, count).Select(_ => random.Pick(_records).Entry).ToList();
        var isOutdated = random.OneIn(5);
        var seen = isOutdated ? projection.ModifiedAt + 1 : random.Pick(0, projection.ModifiedAt);
        var answer = !HasProjections || count > 128 ? Rejection.MalformedMessage.Error : isOutdated ? "Outdated" : "Done";
        var before = _journal.Store.Revision;
        if (!Expect(new ReleaseRetainedEventsStep(projection.Keys.Name, seen, entries), answer)) return;
        var freed = entries.Count(entry => projection.Copies.Remove(entry.LastOffset));
        Invariants.RequireEqual("a release writes only to free a copy", before + Math.Min(freed, 1), _journal.Store.Revision, projection);
    }

    /// <summary>A record, and the tags whose indexes still have it. Null stands for the index of all events.</summary>
    private sealed record Written(string Id, IndexEntry Entry, HashSet<string?> Indexes);

    private sealed class Projection(string name)
    {
        public SlotKeys Keys { get; } = new(BareJournal.Keys, KeyName.Of(name));

        /// <summary>Null if the slot is missing or corrupt.</summary>
        public ProjectionSlot? Slot { get; set; }

        public long ModifiedAt { get; set; }

        public long Losses { get; set; }

        public long Erasures { get; set; }

        public SortedDictionary<long, ByteString> Copies { get; } = [];

        public long KeptBytes => Copies.Values.Sum(copy => 256 + copy.Length);

        public override string ToString()
        {
            var slot = Slot is null ? "no slot" : $"tag '{Slot.Tag}', limit {Slot.MaxKeptBytes}, at {string.Join(", ", Slot.Positions)}";
            return $"{name}: {slot}, copies [{string.Join(", ", Copies.Keys)}], {KeptBytes} bytes, {Losses} losses, {Erasures} erasures";
        }

        public bool Needs(Written record) => record.Indexes.Contains(Slot!.Tag) && !Copies.ContainsKey(record.Entry.LastOffset)
            && record.Entry.LastOffset > Slot.Positions[Slices.Of(record.Entry.Id) > Slot.Positions[0].LastSlice ? 1 : 0].Offset;
    }
}
