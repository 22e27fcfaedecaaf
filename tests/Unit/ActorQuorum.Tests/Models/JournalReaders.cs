using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Querying;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Snapshots;
using ActorQuorum.Proofs.JournalOperators;

namespace ActorQuorum.Tests.Models;

/// <summary>Compares the journal's queries, and what its tools report, with the model. Each event has its own timestamp.</summary>
internal sealed class JournalReaders(Random random, PluginProcess program, IdModel[] ids)
{
    private readonly MultiClusterQueries _queries = new(program.Journal, IsLive: false) { PageEvents = random.Pick(1, 50) };

    /// <param name="areInOrder">Whether the events were stored in the order of their timestamps. An import ends that.</param>
    public async Task CheckIndexAsync(bool areInOrder)
    {
        var tag = random.Pick(null, "t", "ü");
        var slices = random.OneIn(2) ? SliceRange.All : SliceRange.ForWorker(random.Next(2), 2);
        var queries = _queries with { Slices = slices };
        var own = Array.FindAll(ids, id => slices.Contains(SliceRange.GetSlice(id.Name)));
        var times = own.SelectMany(id => id.Stored).Where(HasTag).Select(next => next.Timestamp).Order().ToList();
        var all = await ListAsync(queries.ByTagAsync(tag, JournalPosition.Start));
        GetTimes(all).ShouldBe(times);
        foreach (var id in own)
            Describe(all.Where(found => found.PersistenceId == id.Name)).ShouldBe(IdModel.Describe(id.Stored.Where(HasTag)));
        (await ListAsync(queries.PersistenceIdsAsync()))
            .ShouldBe(own.Where(id => id.Events.Count > 0).Select(id => id.Name), ignoreOrder: true);
        if (all.Count == 0) return;

        var passed = random.Next(all.Count);
        GetTimes(await ListAsync(queries.ByTagAsync(tag, JournalPosition.Parse(all[passed].OffsetText)!)))
            .ShouldBe(GetTimes(all[(passed + 1)..]));
        await CheckForeignOffsetAsync(queries, all[passed]);
        if (!areInOrder) return;
        var count = 1 + random.Next(random.Pick(3, all.Count + 2));
        GetTimes(await ListAsync(queries.FromEndAsync(tag, count))).ShouldBe(times.TakeLast(count));
        GetTimes(await ListAsync(queries.FromTimeAsync(tag, times[passed]))).ShouldBe(times.Skip(passed));

        bool HasTag(StoredEvent next) => tag is null || next.Tags.Contains(tag);
    }

    public async Task CheckIdAsync(IdModel id)
    {
        var from = random.Next(id.Events.Count + 2);
        var to = random.Pick(random.Next(id.Events.Count + 2), long.MaxValue);
        Describe(await ListAsync(_queries.ByPersistenceIdAsync(id.Name, from, to)))
            .ShouldBe(IdModel.Describe(id.Stored.Where(next => next.SequenceNr >= from && next.SequenceNr <= to)));

        var criteria = SnapshotCriteria.All with { MaxSequenceNr = random.Next(id.Events.Count + 1) };
        var loaded = await program.Snapshots.LoadAsync(new(id.Name), criteria, default);
        (loaded?.Snapshot.SequenceNr ?? 0).ShouldBe(id.Snapshots.Keys.LastOrDefault(number => number <= criteria.MaxSequenceNr));

        var browser = new MultiClusterBrowser(program.Journal);
        (await browser.SummarizeAsync(id.Name)).Highest.ShouldBe(id.Events.Count);
        (await browser.MeasureAsync('e', KeyName.Of(id.Name))).Count.ShouldBe(id.Stored.Count());
        (await new MultiClusterBrowser(program.Snapshots.Router).MeasureAsync('s', default)).Count
            .ShouldBe(ids.Sum(next => next.Snapshots.Count));

        // The error for an unreadable event names this offset.
        var all = await ListAsync(_queries.ByTagAsync(null, JournalPosition.Start));
        if (all.Find(found => found.PersistenceId == id.Name && found.Event.SequenceNr >= from) is not { Event: not null } wanted) return;
        var recovery = await IdRecovery.BeginAsync(program.Journal, new(id.Name), default);
        (await recovery.FindOffsetAsync(wanted.Event.SequenceNr))
            .ShouldBeOneOf(wanted.Offset, wanted.Position is null ? wanted.Offset : null);
    }

    public async Task CheckClustersAsync(int count)
    {
        var clusters = await JournalStatusPoll.RunAsync(program.Journal, Timeout.InfiniteTimeSpan, default);
        (clusters.Count(next => next.Problem is null), clusters.Sum(next => next.Slices)).ShouldBe((count, SliceRange.Count));
        if (count == 1) return;
        (await JournalBrowser.ListJournalsAsync(new(program.Journal.Topology!.Clusters[0].Store)).ToListAsync())
            .ShouldBe(program.Routers.Select(router => router.Keys.Prefix), ignoreOrder: true);
    }

    /// <summary>An offset that the journal has not issued must fail, and not advise a place to go on from.</summary>
    private async Task CheckForeignOffsetAsync(MultiClusterQueries queries, FoundEvent found)
    {
        var position = JournalPosition.Parse(found.OffsetText)!;
        var (first, last) = (random.Next(2 * SliceRange.Count), random.Next(2 * SliceRange.Count));
        var (moves, offset) = (random.Pick("1", "1", "", "-1", "4294967296"), random.Pick("7", "7", "", "x", "7:7"));
        var isValid = first <= last && last < SliceRange.Count && moves == "1" && offset == "7";
        (JournalPosition.Parse($"{first}-{last}:{moves}:5,{offset}") is not null).ShouldBe(isValid);
        var withOtherMark = Enumerable.Range(0, 62).Select(bit => found.Offset | (1L << bit))
            .FirstOrDefault(
                offset => Epoch.GetMarker(offset) != Epoch.GetMarker(found.Offset) && Epoch.GetMarker(offset) > Epoch.MaxRevisions);
        var foreign = random.Pick(
            position with { PassedMoves = 99 }, position.With(9, 1), position.With(found.ClusterIndex, withOtherMark));
        if (withOtherMark == 0 || Epoch.GetMarker(found.Offset) <= Epoch.MaxRevisions) return;
        (await Should.ThrowAsync<UnknownOffsetException>(ListAsync(queries.ByTagAsync(null, foreign)).AsTask())).ResumeText.ShouldBeNull();
    }

    private static ValueTask<List<T>> ListAsync<T>(IAsyncEnumerable<IEnumerable<T>> pages) => pages.SelectMany(page => page).ToListAsync();

    private static List<long> GetTimes(List<FoundEvent> events) => [.. events.Select(found => found.Event.Timestamp).Order()];

    private static string Describe(IEnumerable<FoundEvent> events) => IdModel.Describe(events.Select(found => found.Event));
}
