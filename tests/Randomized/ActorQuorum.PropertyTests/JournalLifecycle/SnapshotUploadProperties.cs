using ActorQuorum.Tests.Journals.Fakes;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.JournalLifecycle;

/// <summary>
/// Saves, loads and garbage collections of a chunked snapshot run concurrently or stop half-way. A load must return a whole snapshot, an
/// upload that makes progress must survive, and no chunk may leak.
/// </summary>
internal sealed class SnapshotUploadProperties(Random random)
{
    private const string Id = "id";

    private readonly FakeJournal _site = new(random);
    private int[] _saved = [];

    [PropertyTest("journal-snapshot-uploads", seeds: 2)]
    public static void A_snapshot_loads_whole_and_no_chunk_leaks(ulong seed) =>
        FakeJournal.Run(seed, rounds: 30, random => new SnapshotUploadProperties(random).RunAsync());

    private async Task RunAsync()
    {
        await SaveAsync();
        for (var step = 0; step < 12; step++)
        {
            await random.Pick<Func<Task>>(CompeteAsync, AbandonAsync, SweepOftenAsync, ReadDuringSaveAsync, DamageAsync, OutliveAsync)();
            (await _site.RecoverAsync(Id)).ShouldBe(_saved);
            _site.List("u").ShouldBeEmpty();
            _site.RequireNoStrayChunks();
        }
    }

    private int[] PickState() => [random.Next(), .. random.Few(50, random.Next)];

    private async Task SaveAsync(Func<Task>? beforeRequest = null)
    {
        var state = PickState();
        await new ListActor(_site.Connect(beforeRequest), Id).SaveAsync(state);
        _saved = state;
    }

    private async Task SweepTwiceAsync()
    {
        var snapshots = _site.Connect().Snapshots;
        await snapshots.SweepAsync(default);
        await snapshots.SweepAsync(default);
    }

    private async Task CompeteAsync() =>
        await FakeJournal.SucceedsAsync(SaveAsync(_site.Overtake(random.OneIn(2) ? SweepTwiceAsync : () => SaveAsync(), within: 12)));

    private async Task AbandonAsync()
    {
        await FakeJournal.SucceedsAsync(SaveAsync(_site.Interrupt(12)));
        if (random.OneIn(2)) await SaveAsync();
        var erases = random.OneIn(3);
        await (erases ? _site.Connect().EraseAsync(Id, default) : SweepTwiceAsync());
        _site.List(erases ? "csu" : "u").ShouldBeEmpty();
        if (erases) await SaveAsync();
    }

    private Task SweepOftenAsync()
    {
        var snapshots = _site.Connect().Snapshots;
        var sweptAt = 0L;
        return SaveAsync(async () =>
        {
            if (_site.Revisions > sweptAt) await snapshots.SweepAsync(default);
            sweptAt = _site.Revisions;
        });
    }

    private async Task ReadDuringSaveAsync()
    {
        var before = _saved;
        var process = _site.Connect(_site.Overtake(() => SaveAsync(), within: 16));
        if (random.OneIn(2))
        {
            var (file, hasProblems) = await process.ExportAsync(Id);
            hasProblems.ShouldBeFalse();
            process = new FakeJournal(random).Connect();
            await process.ImportAsync(file);
        }

        var state = (await process.StartAsync(Id)).State;
        if (!state.SequenceEqual(before)) state.ShouldBe(_saved);
    }

    private async Task DamageAsync()
    {
        if (_site.List("c") is not [_, ..] chunks) return;
        _site["first"].Put(random.Pick(chunks).Key, new byte[random.Pick(1, 49, 1000)]);
        (await Record.ExceptionAsync(() => _site.RecoverAsync(Id))).ShouldBeOfType<InvalidDataException>();
        (await _site.Connect().ExportAsync()).HasProblems.ShouldBeTrue();
        await SaveAsync();
    }

    /// <summary>An actor without events must not bring its state back after an erasure.</summary>
    private async Task OutliveAsync()
    {
        var isErased = false;
        Func<Task> hold = () => Task.CompletedTask;
        var actor = await _site.Connect(() => hold()).StartAsync(Id);

        // With two key prefixes, an erasure during the save is not noticed. The manual says to stop the actor before another process erases
        // its ID (docs/reference/journal.md, "After a restore").
        hold = _site.Overtake(EraseAsync, within: _site.Keys.Length == 1 ? 12 : 1);
        await actor.SaveAsync(PickState()).ShouldSucceedIfAsync(!isErased);
        if (isErased) _site.List("csu").ShouldBeEmpty();
        await SaveAsync();

        Task EraseAsync()
        {
            isErased = true;
            return _site.Connect().EraseAsync(Id, default);
        }
    }
}
