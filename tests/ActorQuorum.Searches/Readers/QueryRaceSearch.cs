using ActorQuorum.Journals;
using ActorQuorum.Scheduling;
using ActorQuorum.Searches.Lives;
using ActorQuorum.Tests.Journals;
using ActorQuorum.Tests.Searches;
using static ActorQuorum.Searches.Readers.VirtualTime;

namespace ActorQuorum.Searches.Readers;

/// <summary>A cluster is restored or written between the reads of a query. The query fails exactly if it has seen a lost event.</summary>
internal sealed class QueryRaceSearch(Random random)
{
    private JournalRig _rig = new();

    [SearchKind("queryraces", seeds: 1)]
    public static void Run(ulong seed) => JournalSite.Run(seed, rounds: 60, random => new QueryRaceSearch(random).RunAsync());

    private Task RunAsync() =>
        random.Pick<Func<Task>>(FollowIdAsync, FollowIdAsync, FollowIdAsync, FollowIndexAsync, ResumeAsync, UpgradeAsync, ListIdsAsync)();

    private JournalQueries Open(bool isLive) =>
        new(new(new RelayGateway(() => _rig)), TestEvents.Keys, isLive) { Wants = entry => entry.Id.Text != "other" };

    private static async Task WriteAsync(JournalRig rig, string id, int head, int count)
    {
        rig.Now += TimeSpan.FromSeconds(rig.ClusterId == 1 ? 0 : 100);
        for (var next = 1; next <= count; next++) await rig.WriteAsync(id, head + next, count: 1);
        await PassAsync(0.03);
    }

    private Task FollowIdAsync()
    {
        var from = random.Pick(0, random.Next(7));
        return FollowAsync(from, stop => Open(isLive: true).ByPersistenceIdAsync("a", from, long.MaxValue, stop));
    }

    private Task FollowIndexAsync() => FollowAsync(from: 0, stop => Open(isLive: true).ByTagAsync("t", offset: 0, stop));

    private async Task FollowAsync(int from, Func<CancellationToken, IAsyncEnumerable<IEnumerable<FoundEvent>>> query)
    {
        using var stop = new CancellationTokenSource();
        List<int> seen = [];
        var kept = random.Next(3);
        var lost = kept == 0 ? 0 : random.Next(3);
        var reading = kept > 0 ? ReadAsync() : null;
        await WriteAsync(_rig, "a", head: 0, kept);
        var restored = _rig.Restore(2);
        await WriteAsync(_rig, "other", head: 0, random.Next(1, 4));
        reading ??= ReadAsync();
        await WriteAsync(_rig, "a", kept, lost);
        var isMisled = seen.Exists(number => number > kept);
        await WriteAsync(restored, "a", kept, 6 - kept);
        _rig = restored;
        await PassAsync(0.05);
        await stop.SignalAsync();
        await Task.WhenAny(reading);
        (reading.Exception?.InnerException?.GetType()).ShouldBe(isMisled ? typeof(UnknownOffsetException) : null);
        seen.ShouldBe(Enumerable.Range(1, isMisled ? kept + lost : 6).Where(number => number >= from));

        async Task ReadAsync()
        {
            await foreach (var page in query(stop.Token)) seen.AddRange(page.Select(found => (int)found.Event.SequenceNr));
        }
    }

    /// <summary>An event of the new history would give the reader a valid offset, and so hide the loss for good.</summary>
    private async Task ResumeAsync()
    {
        await WriteAsync(_rig, "a", head: 0, count: 1);
        var restored = _rig.Restore(2);
        await WriteAsync(restored, "new", head: 0, random.Next(1, 4));
        await WriteAsync(_rig, "a", head: 1, count: 4);
        var offset = random.Pick((await _rig.ReadAsync())[1..]).Offset;
        var readsLeft = random.Next(2);
        _rig.BeforeRead = async _ => _rig = readsLeft-- == 0 ? restored : _rig;
        var reading = await Task.WhenAny(Open(isLive: false).ByTagAsync("t", offset).ListAsync());
        if (reading.Exception?.InnerException is not UnknownOffsetException)
            (await reading).Select(found => found.PersistenceId).ShouldNotContain("new");
    }

    /// <summary>The first append follows the transactions of an earlier release.</summary>
    private async Task UpgradeAsync()
    {
        _rig.CanAppend = false;
        await WriteAsync(_rig, "a", head: 0, random.Next(1, 3));
        _rig.CanAppend = true;
        var before = await ReadEndAsync();
        var readsLeft = random.Next(2);
        _rig.BeforeRead = _ => readsLeft-- == 0 ? _rig.WriteAsync("b", 1, count: 1) : Task.CompletedTask;
        (await ReadEndAsync()).ShouldBeOneOf(before, await ReadEndAsync());

        async Task<long> ReadEndAsync() => (await _rig.Queries.ReadOffsetsAsync(default)).Issued.Last;
    }

    private async Task ListIdsAsync()
    {
        List<string> written = [];
        List<string> seen = [];
        await AddAsync();
        _rig.BeforeRead = _ => written.Count < 5 && random.OneIn(2) ? AddAsync() : Task.CompletedTask;
        await using var scans = Open(isLive: true).PersistenceIdsAsync().GetAsyncEnumerator();
        var pauses = PassAsync(0.55);
        for (var scan = 0; scan < 4; scan++)
        {
            var before = written.ToList();
            (await scans.MoveNextAsync()).ShouldBeTrue();
            seen.AddRange(scans.Current);
            seen.ShouldBeUnique();
            before.ShouldBeSubsetOf(seen);
        }

        pauses.IsCompleted.ShouldBeTrue("scans are 200 ms apart");

        Task AddAsync()
        {
            written.Add($"{written.Count}");
            return _rig.WriteAsync(written[^1], 1, count: 1);
        }
    }
}
