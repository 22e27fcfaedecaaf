using ActorQuorum.Journals;
using ActorQuorum.Journals.Exports;
using ActorQuorum.Tests.Journals.Fakes;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.JournalLifecycle;

/// <summary>
/// Imports exports of different ages, also after edits and while the file or the persistence ID changes. An import must store exactly what
/// continues the journal, and no actor may recover from half of a file.
/// </summary>
internal sealed class ImportProperties(Random random)
{
    private readonly FakeJournal _target = new(random);
    private readonly string _id = $"id-{random.Next()}";
    private int _serial;

    [PropertyTest("journal-import", seeds: 3)]
    public static void An_import_stores_exactly_what_continues_the_journal(ulong seed) =>
        FakeJournal.Run(seed, rounds: 150, random => new ImportProperties(random).RunAsync());

    private async Task RunAsync()
    {
        if (random.OneIn(3)) await _target.GrowAsync();
        var exports = await LiveAsync();
        if (random.OneIn(3)) await ContinueAsync(random.Pick(exports), random.Pick(random.OneIn(3) ? await LiveAsync() : exports));
        else if (random.OneIn(3)) await random.Pick<Func<Export, Task>>(ExtendAsync, ExtendAsync, MoveAsync)(exports[^1]);
        else await random.Pick<Func<Export, Task>>(EditAsync, SpoilAsync, InterruptAsync, ChangeFileAsync, CompeteAsync)(exports[^1]);
    }

    private async Task<List<Export>> LiveAsync()
    {
        var process = new FakeJournal(random).Connect();
        List<Export> exports = [];
        var deletedTo = 0;
        for (var steps = random.Next(1, 5); steps > 0; steps--)
        {
            var actor = await process.StartAsync(_id);
            await actor.PersistAsync([++_serial, .. random.Few(random.OneIn(60) ? 1200 : 2, () => ++_serial)]);
            if (random.OneIn(2)) await actor.SaveAsync(actor.State);
            if (random.OneIn(2)) deletedTo = (int)(actor.Incarnation.Snapshot?.SequenceNr ?? 0);
            await actor.DeleteEventsAsync(deletedTo);
            exports.Add(new((await process.ExportAsync()).File, actor.State, deletedTo));
        }

        return exports;
    }

    private async Task<bool> IsRefusedAsync(List<ExportItem> file)
    {
        var before = _target.Revisions;
        try
        {
            await _target.Connect().ImportAsync(file);
            return false;
        }
        catch (InvalidLineException)
        {
            _target.Revisions.ShouldBe(before);
            return true;
        }
    }

    private async Task ContinueAsync(Export stored, Export next)
    {
        await _target.Connect().ImportAsync(stored.File);
        var isSameIncarnation = stored.State[0] == next.State[0];
        var isLonger = next.State.Length > stored.State.Length;
        var overlaps = Math.Max(stored.DeletedTo, next.DeletedTo) < Math.Min(stored.State.Length, next.State.Length);
        var isRefused = await IsRefusedAsync(next.File);
        isRefused.ShouldBe(isSameIncarnation ? next.DeletedTo > stored.State.Length : isLonger || overlaps);
        (await _target.RecoverAsync(_id)).ShouldBe(isLonger && !isRefused ? next.State : stored.State);
    }

    /// <summary>A file has only later events, and perhaps says that some are deleted. It must leave no hole unnoticed.</summary>
    private async Task ExtendAsync(Export export)
    {
        await _target.Connect().ImportAsync(export.File);
        var actor = await _target.Connect().StartAsync(_id);
        await actor.PersistAsync(++_serial);
        var head = actor.State.Length;
        var numbers = Enumerable.Range(head + 1, 4).Where(number => number == head + 4 || !random.OneIn(4)).ToList();
        var missing = Enumerable.Range(head + 1, 5).Except(numbers).First();
        List<ExportItem> file = [.. numbers.Select(number => new ExportedEvent(new(0, _id, ListActor.ToEvent(number, -number, "later"))))];
        var overlaps = random.OneIn(2);
        if (overlaps) file.Insert(0, (await _target.Connect().ExportAsync(_id)).File.OfType<ExportedEvent>().Last());
        var deletedTo = random.Pick(0, head + random.Next(1, 4));
        if (deletedTo > 0) file.Add(new ExportTrailer(_id, new(deletedTo, WriterHash: 0), NeedsSnapshot: true, Checksum: 0));

        // Nothing confirms this snapshot, so an ID with events of its own must not get it.
        var basis = random.Pick<EventFingerprint?>(null, new(head, WriterHash: 0), new(head, WriterHash: 1));
        file.Add(new ExportedSnapshot(_id, head, ListActor.ToSnapshot([-1]) with { LastEvent = basis }));
        if (overlaps ? missing <= deletedTo : missing == head + 1 || deletedTo > 0)
        {
            (await IsRefusedAsync(file)).ShouldBeTrue();
            return;
        }

        var import = await _target.Connect().ImportAsync(file);
        import.Snapshots.ShouldBe(0);
        if (deletedTo == 0) import.IncompleteIds.Count.ShouldBe(numbers.Count < 4 ? 1 : 0);
        (await _target.RecoverAsync(_id)).ShouldBe([.. actor.State, .. numbers.Select(number => -number)]);
    }

    /// <summary>The journal grows during an import. A second run finishes what that has interrupted.</summary>
    private async Task MoveAsync(Export export)
    {
        if (!await FakeJournal.SucceedsAsync(_target.Connect(_target.Overtake(_target.GrowAsync, within: 16)).ImportAsync(export.File)))
        {
            await _target.Connect().SettleAsync();
            await _target.Connect().ImportAsync(export.File);
        }

        (await _target.RecoverAsync(_id)).ShouldBe(export.State);
    }

    /// <summary>No snapshot may hide an edit.</summary>
    private async Task EditAsync(Export export)
    {
        var events = export.File.OfType<ExportedEvent>().ToList();
        if (events.Count == 0) return;
        var line = random.Pick(events);
        var at = export.File.IndexOf(line);
        var isRemoved = events.Count > 1 && random.OneIn(2);
        if (isRemoved) export.File.RemoveAt(at);
        else export.File[at] = Replace(line, ListActor.ToEvent(line.Event.SequenceNr, -1, line.Event.WriterGuid));
        var import = await _target.Connect().ImportAsync(export.File);
        var edited = export.State.Select(serial => serial == ListActor.GetSerial(line.Event) ? -1 : serial);
        (await _target.RecoverAsync(_id)).ShouldBe(edited.Where(serial => !isRemoved || serial != -1));
        var hasSnapshots = export.File.Exists(item => item is ExportedSnapshot);
        import.EditedIds.Any().ShouldBe(hasSnapshots);
        if (!hasSnapshots || line != events[0]) import.IncompleteIds.Count.ShouldBe(isRemoved && line != events[^1] ? 1 : 0);
    }

    private static ExportedEvent Replace(ExportedEvent line, StoredEvent next) => new(line.Found with { Event = next });

    private async Task SpoilAsync(Export export)
    {
        if (export.File.OfType<ExportedEvent>().ToList() is not [_, ..] events) return;
        var line = random.Pick(events);
        if (random.OneIn(2))
        {
            export.File.Add(random.Pick<ExportItem>(line, new ExportedLoss(_id, "a restore has lost them")));
        }
        else
        {
            await _target.Connect().ImportAsync(export.File);
            var stored = line.Event;
            export.File[export.File.IndexOf(line)] = Replace(line, random.Pick(
                stored with { Timestamp = 0 }, stored with { Tags = [] }, stored with { Payload = new(0, "", []) }));
        }

        (await IsRefusedAsync(export.File)).ShouldBeTrue();
    }

    private async Task InterruptAsync(Export export)
    {
        await _target.InterruptRepeatedlyAsync(within: 16, hook => _target.Connect(hook).ImportAsync(export.File));
        var recovery = _target.RecoverAsync(_id);
        var exporting = _target.Connect().ExportAsync(_id);
        var exportsWell = await FakeJournal.SucceedsAsync(exporting) && !(await exporting).HasProblems;
        await recovery.ShouldSucceedIfAsync(exportsWell);
        if (exportsWell && _target.List("h").Count > 0) (await recovery).ShouldBe(export.State);
        await _target.Connect().ImportAsync(export.File);
        (await _target.RecoverAsync(_id)).ShouldBe(export.State);
        _target.List("s").Count.ShouldBe(export.File.Count(item => item is ExportedSnapshot));

        await FakeJournal.SucceedsAsync(_target.Connect(_target.Interrupt()).EraseAsync(_id, default));
        if (await FakeJournal.SucceedsAsync(_target.RecoverAsync(_id))) return;
        (await IsRefusedAsync(export.File)).ShouldBeTrue();
        await _target.Connect().ExportAsync(_id).ShouldFailAsync();
    }

    private async Task ChangeFileAsync(Export export)
    {
        var added = new ExportedEvent(new(0, random.Pick(_id, "other"), ListActor.ToEvent(export.State.Length + 1, -1, "editor")));
        var process = _target.Connect();
        var reads = 0;
        var import = new JournalImport(process.Journal, process.Snapshots, () => reads++ == 0 ? export.File : [.. export.File, added]);
        await import.RunAsync(default).ShouldFailAsync();
    }

    /// <summary>The ID is erased, and an actor begins it again.</summary>
    private async Task CompeteAsync(Export export)
    {
        var expected = export.State;
        var hook = _target.Overtake(async () =>
        {
            await _target.Connect().EraseAsync(_id, default);
            expected = [.. Enumerable.Range(0, random.Pick(1, export.State.Length, Math.Max(1, export.DeletedTo))).Select(_ => ++_serial)];
            await (await _target.Connect().StartAsync(_id)).PersistAsync(expected);
        });
        try
        {
            await _target.Connect(hook).ImportAsync(export.File);
        }
        catch (Exception e) when (e is QuorumException or InvalidLineException)
        {
            expected.ShouldNotBe(export.State);
        }

        (await _target.RecoverAsync(_id)).ShouldBe(expected);
    }

    private sealed record Export(List<ExportItem> File, int[] State, int DeletedTo);
}
