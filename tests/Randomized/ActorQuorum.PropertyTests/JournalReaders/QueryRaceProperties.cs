using ActorQuorum.Journals;
using ActorQuorum.Platform;
using ActorQuorum.Scheduling;
using ActorQuorum.Tests.Journals;
using ActorQuorum.Tests.Journals.Fakes;
using ActorQuorum.Tests.Models;
using static ActorQuorum.PropertyTests.JournalReaders.VirtualTime;

namespace ActorQuorum.PropertyTests.JournalReaders;

/// <summary>Restores or writes a cluster between the reads of a query, which must fail exactly when it has returned a lost event.</summary>
internal sealed class QueryRaceProperties(Random random)
{
    private FakeJournalCluster _node = new DiskJournalCluster();

    [PropertyTest("query-restore-races", seeds: 1)]
    public static void A_query_fails_exactly_when_it_has_returned_a_lost_event(ulong seed) =>
        FakeJournal.Run(seed, rounds: 60, random => new QueryRaceProperties(random).RunAsync());

    private Task RunAsync() =>
        random.Pick<Func<Task>>(FollowIdAsync, FollowIdAsync, FollowIdAsync, FollowIndexAsync, ResumeAsync, UpgradeAsync, ListIdsAsync)();

    private JournalQueries Open(bool isLive) =>
        new(new(new RelayGateway(() => _node)), TestEvents.Keys, isLive) { EntryFilter = entry => entry.Id.Text != "other" };

    private static async Task WriteAsync(FakeJournalCluster node, string id, int head, int count)
    {
        node.Now += TimeSpan.FromSeconds(node.ClusterId == 1 ? 0 : 100);
        for (var next = 1; next <= count; next++) await node.WriteAsync(id, head + next, count: 1);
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
        await WriteAsync(_node, "a", head: 0, kept);
        var restored = _node.Copy(2);
        await WriteAsync(_node, "other", head: 0, random.Next(1, 4));
        reading ??= ReadAsync();
        await WriteAsync(_node, "a", kept, lost);
        var isMisled = seen.Exists(number => number > kept);
        await WriteAsync(restored, "a", kept, 6 - kept);
        _node = restored;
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
        await WriteAsync(_node, "a", head: 0, count: 1);
        var restored = _node.Copy(2);
        await WriteAsync(restored, "new", head: 0, random.Next(1, 4));
        await WriteAsync(_node, "a", head: 1, count: 4);
        var offset = random.Pick((await _node.ReadAsync())[1..]).Offset;
        var readsLeft = random.Next(2);
        _node.BeforeRead = async _ => _node = readsLeft-- == 0 ? restored : _node;
        var reading = await Task.WhenAny(Open(isLive: false).ByTagAsync("t", offset).ListAsync());
        if (reading.Exception?.InnerException is not UnknownOffsetException)
            (await reading).Select(found => found.PersistenceId).ShouldNotContain("new");
    }

    /// <summary>The first append follows the transactions of an earlier release.</summary>
    private async Task UpgradeAsync()
    {
        _node.Level = FeatureLevel.Appends - 1;
        await WriteAsync(_node, "a", head: 0, random.Next(1, 3));
        _node.Level = FeatureLevel.Current;
        var before = await ReadEndAsync();
        var readsLeft = random.Next(2);
        _node.BeforeRead = _ => readsLeft-- == 0 ? _node.WriteAsync("b", 1, count: 1) : Task.CompletedTask;
        (await ReadEndAsync()).ShouldBeOneOf(before, await ReadEndAsync());

        async Task<long> ReadEndAsync() => (await _node.Queries.Metadata.ReadOffsetsAsync(default)).Issued.Last;
    }

    private async Task ListIdsAsync()
    {
        List<string> written = [];
        List<string> seen = [];
        await AddAsync();
        _node.BeforeRead = _ => written.Count < 5 && random.OneIn(2) ? AddAsync() : Task.CompletedTask;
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
            return _node.WriteAsync(written[^1], 1, count: 1);
        }
    }
}
