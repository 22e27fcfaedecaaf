using ActorQuorum.Journals;
using ActorQuorum.Journals.Querying;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;
using ActorQuorum.Tests.Models;
using static ActorQuorum.PropertyTests.JournalReaders.VirtualTime;

namespace ActorQuorum.PropertyTests.JournalReaders;

/// <summary>
/// Live queries meet repeated outages, compactions, restores and erasures. They must return the model's events once and in order, or fail
/// because events that they have returned are lost.
/// </summary>
internal sealed class LiveQueryProperties(Random random)
{
    private readonly ModelJournal _journal = new(random);
    private readonly List<Reader> _readers = [];

    private JournalRouter Shared => field ??= _journal.Connect();

    [PropertyTest("live-query-model", seeds: 6)]
    public static void A_live_query_returns_each_event_once_and_in_order(ulong seed) =>
        Simulate(seed, program => new LiveQueryProperties(program.Random).RunAsync());

    private async Task RunAsync()
    {
        for (var step = 0; step < 25; step++)
        {
            await random.Pick<Func<Task>>(WriteAsync, WriteAsync, CutAsync, CutAsync, RestoreAsync, EraseAsync)();
            await CheckAsync();
            await StopAsync(_ => random.OneIn(4));
        }

        await StopAsync(_ => true);
        _journal.Clusters.Sum(cluster => cluster.Watches).ShouldBe(0);
    }

    private async Task CheckAsync()
    {
        await PassAsync(5);
        foreach (var reader in _readers)
        {
            if (reader.Task.IsCompleted) await reader.Task;
            reader.Seen.OrderBy(next => next.Id, StringComparer.Ordinal)
                .ShouldBe(reader.Expect().OrderBy(next => next.Id, StringComparer.Ordinal));
            reader.Task.IsCompleted.ShouldBe(_journal.Events.Exists(next => next.Id == reader.Id && next.Number >= reader.To));
        }

        await StopAsync(reader => reader.Task.IsCompleted);
        var requests = _journal.Requests;
        await PassAsync(2);
        _journal.Requests.ShouldBe(requests, "idle readers send nothing");

        var current = new Reader(() => _journal.Events.Select(next => (next.Id, "")).Distinct());
        await current.ReadAsync(new MultiClusterQueries(_journal.Connect(), IsLive: false).PersistenceIdsAsync(), id => (id, ""));
        current.Seen.ShouldBe(current.Expect(), ignoreOrder: true);
    }

    private async Task WriteAsync()
    {
        var growing = random.OneIn(7) ? _journal.GrowAsync() : Task.CompletedTask;
        for (var count = random.Next(8); count > 0; count--)
        {
            if (random.OneIn(2)) Start(random.OneIn(3) ? random.Pick(_journal.Ids) : null);
            await _journal.WriteAsync();
            if (random.OneIn(5)) random.Pick(_journal.Clusters).Compact();
        }

        await growing;
    }

    private async Task CutAsync()
    {
        var writing = WriteAsync();
        await PassAsync(random.NextDouble() / 20);
        random.Pick(_journal.Clusters).Cut(true);
        await writing;
        var current = new MultiClusterQueries(_journal.Connect(), IsLive: false).PersistenceIdsAsync();
        (await WaitForErrorAsync(new Reader(() => []).ReadAsync(current, id => (id, "")))).ShouldBe(QuorumError.NoLeader);
        await PassAsync(1);
        var requests = _journal.Requests;
        await PassAsync(1);
        (_journal.Requests - requests).ShouldBeLessThan(80 * (_readers.Count + 1), "readers pause between their attempts");
        _journal.Cut(false);
        if (random.OneIn(2)) await FailAgainWhileResumingAsync();
    }

    /// <summary>Waits for the first request after an outage, and breaks the readers again before they have caught up.</summary>
    private async Task FailAgainWhileResumingAsync()
    {
        var requests = _journal.Requests;
        for (var waited = 0; waited < 2000 && _journal.Requests == requests; waited += 2) await PassAsync(0.002);
        await PassAsync(random.NextDouble() / 50);
        _journal.Cut(random.OneIn(2));
        await _journal.WriteAsync();
        if (random.OneIn(2)) _journal.Clusters.ForEach(cluster => cluster.Compact());
        _journal.Cut(false);
    }

    private async Task<string> FollowOneIdAsync()
    {
        var id = random.Pick(_journal.Ids);
        Start(id);
        await CheckAsync();
        await _journal.WriteAsync(id);
        await CheckAsync();
        return id;
    }

    private async Task RestoreAsync()
    {
        var id = await FollowOneIdAsync();
        var lost = await _journal.LoseAsync(id);
        await StopAsync(reader => reader.Task.IsCompletedSuccessfully);
        await ContinueAsync(id, lost);
    }

    private async Task EraseAsync()
    {
        var id = await FollowOneIdAsync();
        await StopAsync(reader => reader.Id is null);
        var lost = _journal.Events.FindAll(next => next.Id == id);
        _journal.Cut(random.OneIn(2));
        await _journal.EraseAsync(id);
        await ContinueAsync(id, lost);
    }

    private async Task ContinueAsync(string id, List<ModelEvent> lost)
    {
        var misled = _readers.FindAll(reader => lost.Exists(next => reader.Seen.Contains((id, next.Name))));
        await StopAsync(reader => reader.Id == id && !misled.Contains(reader));
        for (var count = random.Next(4); count > 0; count--) await _journal.WriteAsync(id);
        _journal.Cut(false);
        await PassAsync(5);
        foreach (var reader in misled)
        {
            var subject = $"a reader of {reader.Id ?? "the index"} in {_journal.Clusters.Count} clusters";
            var failure = (reader.Task.Exception?.InnerException).ShouldBeOfType<UnknownOffsetException>(subject);
            if (_journal.Clusters.Count > 1) failure.ResumeText.ShouldBeNull(subject);
            lost.ShouldContain(next => next.Name == reader.Seen.FindLast(seen => seen.Id == id).Name);
        }

        await StopAsync(misled.Contains);
    }

    private void Start(string? id)
    {
        var slices = random.OneIn(2) ? SliceRange.All : SliceRange.ForWorker(random.Next(4), 4);
        var queries = new MultiClusterQueries(random.Pick(Shared, _journal.Connect(), _journal.ConnectToAll()), IsLive: true)
        {
            Slices = slices,
        };
        var own = _journal.Events.Where(next => id is null ? slices.Contains(SliceRange.GetSlice(next.Id)) : next.Id == id);
        var tag = random.Pick(null, "t");
        var from = random.Next(4);
        var to = random.OneIn(3) ? from + random.Next(1, 12) : long.MaxValue;
        if (id is null && random.OneIn(3))
        {
            _readers.Add(new(() => own.Select(next => (next.Id, "")).Distinct()));
            _readers[^1].Task = _readers[^1].ReadAsync(queries.PersistenceIdsAsync(), found => (found, ""));
            return;
        }

        var wanted = own.Where(next => id is null ? next.Matches(tag) : next.Number >= from && next.Number <= to);
        var pages = id is null ? queries.ByTagAsync(tag, JournalPosition.Start) : queries.ByPersistenceIdAsync(id, from, to);
        _readers.Add(new(() => wanted.Select(next => (next.Id, next.Name)), id, to));
        _readers[^1].Task = _readers[^1].ReadAsync(pages, found => (found.PersistenceId, found.Event.Manifest));
    }

    private async Task StopAsync(Predicate<Reader> selects)
    {
        foreach (var reader in _readers.FindAll(selects))
        {
            _readers.Remove(reader);
            if (reader.Task.IsCompleted) continue;
            await reader.Stop.SignalAsync();
            await PassAsync(0.1);
            await WithinAsync(2, () => reader.Task.IsCompleted, () => "a cancelled query ends");
            reader.Task.Status.ShouldNotBe(TaskStatus.RanToCompletion, "a cancelled query must not look complete");
        }
    }

    private sealed record Reader(Func<IEnumerable<(string Id, string Name)>> Expect, string? Id = null, long To = 0)
    {
        public List<(string Id, string Name)> Seen { get; } = [];

        public CancellationTokenSource Stop { get; } = new();

        public Task Task { get; set; } = Task.CompletedTask;

        public async Task ReadAsync<T>(IAsyncEnumerable<IEnumerable<T>> pages, Func<T, (string, string)> describe)
        {
            await foreach (var page in pages.WithCancellation(Stop.Token)) Seen.AddRange(page.Select(describe));
        }
    }
}
