using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Proofs.JournalOperators;
using ActorQuorum.PropertyTests.JournalReaders;
using ActorQuorum.Tests.Journals.Fakes;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.JournalHistories;

/// <summary>
/// A writer continues a persistence ID whose record is still in a former cluster, which must work exactly when the writer knows that
/// record's last event.
/// </summary>
internal sealed class ContinuedIdProperties(Random random, FakeJournal site, PluginProcess process)
{
    private const string Owner = "c2";
    private const int EventsPerWrite = 4;

    private readonly PlantedId _id = new(site, random);
    private readonly string _former = random.Pick("first", "c1");
    private readonly int _head = random.Next(4);

    [PropertyTest("journal-writes-after-move", seeds: 1)]
    public static void A_write_after_a_move_succeeds_exactly_when_it_continues_the_stored_events(ulong seed) => FakeJournal.Run(
        seed, rounds: 1, async random =>
    {
        var site = await PlantedId.CreateChainAsync(random, new PersistenceKeys("j"));
        var process = site.Connect();
        for (var round = 0; round < 120; round++) await new ContinuedIdProperties(random, site, process).RunAsync();
    });

    private async Task RunAsync()
    {
        var stored = Plant();
        var reader = new MultiClusterEventReader(process.Journal, isUrgent: false);
        var place = await reader.FindAsync(_id.Name, default);
        var known = Math.Max(0, (int)stored.Head + random.Pick(-1, 0, 0, 0, 0, 1));
        var writer = random.Pick(null, "writer", "writer", "other");
        var works = known == stored.Head && !stored.IsErasing && stored.ImportedTo <= known && (stored.Writer == 0 || writer != "other");
        var takesChanges = !random.OneIn(3);
        site.TakesChanges = takesChanges;
        var (answer, writes) = await WriteAsync(known, writer);
        site.TakesChanges = true;

        answer.IsCompletedSuccessfully.ShouldBe(works, $"{stored}, known: {known} of {writer}");
        _id.Read(Owner).Head.ShouldBe(works ? writes[^1].LastSequenceNr : 0);
        if (!works)
        {
            VirtualTime.GetError(answer).ShouldBe(QuorumError.Refused);
            writes[0].ConflictingHead.ShouldBe(stored.IsErasing ? long.MaxValue : stored.Head);
            return;
        }

        if (_head == 0) return;
        if (takesChanges && stored.Writer != 0) _id.Read(Owner).Earlier.ShouldNotBeNull();
        if (_id.Read(Owner).Earlier is null) await CompleteAsync(reader, place);
    }

    private IdRecord Plant()
    {
        _id.Append(_former, "writer", PlantedId.Between(1, _head));
        if (_head > 0 && random.OneIn(4)) _id.Change(_former, record => record with { Writer = 0 });
        if (_head > 0 && random.OneIn(4)) _id.Change(_former, record => record with { ImportedTo = _head + random.Next(2) });
        if (random.OneIn(8)) _id.Erase(_former, isFinished: false);
        return _id.Read(_former);
    }

    private async Task<(Task Answer, List<RecordWrite> Writes)> WriteAsync(int known, string? writer)
    {
        var first = Create(_id.Text, known, sizeBytes: 0);
        first.KnownWriterHash = writer is null ? null : PlantedId.GetMark(writer);
        if (random.OneIn(2))
        {
            var writing = process.Writer.WriteAsync(first);
            await Task.WhenAny(writing);
            return (writing, [first]);
        }

        // The last write has a batch of its own, which must not follow a failure.
        var second = Create(_id.Text, known + EventsPerWrite, sizeBytes: 0);
        var last = Create($"{random.NextInt64()}", known: 0, WriteBatcher.MaxBatchBytes + 1);
        await process.Writer.WriteInOrderAsync([first, second, last]);
        last.Task.IsCompleted.ShouldBe(first.Task.IsCompletedSuccessfully);
        second.Task.Status.ShouldBe(first.Task.Status);
        return (first.Task, [first, second]);
    }

    private static RecordWrite Create(string id, int known, int sizeBytes)
    {
        var write = new RecordWrite(id, known, default);
        var numbers = PlantedId.Between(known + 1, known + EventsPerWrite);
        write.Add([.. numbers.Select(number => ListActor.ToEvent(number, number, "writer"))], sizeBytes);
        return write;
    }

    /// <summary>The new record lacks a delete of the former cluster, so it cannot confirm what a reader has seen there.</summary>
    private async Task CompleteAsync(MultiClusterEventReader reader, IdLocation before)
    {
        var deletedTo = random.Next(1, _head + 1);
        _id.Delete(_former, deletedTo, PlantedId.GetMark("writer"), needsSnapshot: true);
        (await reader.ReadAgainAsync(before, from: 1, default)).ShouldBeNull();
        var place = await new IdRecordMover(process.Journal).CompleteAsync(await reader.FindAsync(_id.Name, default), default);
        place.Record.DeletedTo.ShouldBe(deletedTo);
        place.Record.NeedsSnapshot.ShouldBeTrue();
        place.Record.Earlier.ShouldNotBeNull().Head.ShouldBe(_head);
    }
}
