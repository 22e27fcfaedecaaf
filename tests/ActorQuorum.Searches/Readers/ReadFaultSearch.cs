using System.Runtime.CompilerServices;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Querying;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;
using ActorQuorum.Searches.Lives;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Searches;
using static ActorQuorum.Searches.Readers.VirtualTime;

namespace ActorQuorum.Searches.Readers;

/// <summary>Only a live reader waits, only for an error that can pass, and with pauses. Its end closes all its sources.</summary>
internal sealed class ReadFaultSearch(Random random)
{
    private int _requests;
    private int _open;

    [SearchKind("readfaults", seeds: 1)]
    public static void Run(ulong seed) => JournalSite.Run(seed, rounds: 120, random => new ReadFaultSearch(random).RunAsync());

    private Task RunAsync() => random.Pick<Func<Task>>(FailAsync, FailAsync, FailAsync, WatchAsync, ShareAsync, FeedAsync)();

    private QuorumStore OpenFailing(QuorumError error) => new(new RelayGateway(() =>
    {
        _requests++.ShouldBeLessThan(200, "a reader pauses between its attempts");
        throw new QuorumException(error, "no");
    }));

    private async Task FailAsync()
    {
        var error = random.Pick(QuorumError.NoLeader, QuorumError.Refused);
        var isLive = random.OneIn(2);
        var store = OpenFailing(error);
        var router = new JournalRouter(new(new Dictionary<string, QuorumStore> { ["first"] = store, ["b"] = store }), new("j"));
        var queries = new SlicedQueries(router, isLive);
        using var stop = new CancellationTokenSource();
        var reading = random.Pick<Func<Task>>(
            () => new StoreReader(store, isLive).ReadPagesAsync(router.Keys.All, random.Pick(1, 32), stop.Token).ListAsync(),
            () => queries.ByTagAsync(null, JournalPosition.Start, stop.Token).ListAsync(),
            () => queries.ByPersistenceIdAsync("a", 0, 9, stop.Token).ListAsync(),
            () => queries.PersistenceIdsAsync(stop.Token).ListAsync())();
        await PassAsync(0.5);
        await stop.SignalAsync();
        await Task.WhenAny(reading);
        reading.IsCanceled.ShouldBe(isLive && error == QuorumError.NoLeader);
        if (!reading.IsCanceled) GetError(reading).ShouldBe(error);
    }

    /// <summary>A node that has too many watches must not be polled instead.</summary>
    private async Task WatchAsync()
    {
        var error = random.Pick(QuorumError.NoLeader, QuorumError.Refused, QuorumError.Overloaded, QuorumError.TooLarge);
        var waiting = new StoreReader(OpenFailing(error)).WaitForChangeAsync(new(new byte[1], default), revision: 1, default);
        await PassAsync(0.03);
        waiting.IsCompleted.ShouldBe(error != QuorumError.NoLeader);
        (await WaitForErrorAsync(waiting)).ShouldBe(error is QuorumError.Refused or QuorumError.Overloaded ? error : null);
    }

    private async Task ShareAsync()
    {
        var shared = new SharedRead(new(new StubGateway(AnswerAsync)), new(new byte[1], default));
        await Task.WhenAll(random.Few(20, ReadAsync));

        async Task ReadAsync()
        {
            await PassAsync(random.NextDouble() / 2);
            var begun = _requests;
            (await shared.ReadAsync(default)).Revision.ShouldBe(begun + 1, "a caller gets the first read that begins after its call");
        }

        async Task<CommandResult> AnswerAsync()
        {
            _open++.ShouldBe(0);
            var revision = ++_requests;
            await PassAsync(0.1);
            _open--;
            return new(0, null, revision, default);
        }
    }

    private async Task FeedAsync()
    {
        using CancellationTokenSource caller = new(), outdated = new();
        Exception? failure = null;
        await using (var feeds = new Feeds<string>(caller.Token, outdated.Token))
        {
            var busy = random.Next(1, 4);
            feeds.Add(-1, token => ProduceAsync(isSilent: true, token));
            for (var key = 0; key < busy; key++) feeds.Add(key, token => ProduceAsync(isSilent: false, token));
            var pages = new int[busy];
            for (var count = random.Next(1, 12); count > 0; count--)
            {
                (await feeds.NextAsync()).ShouldNotBeNull();
                pages[feeds.Key]++;
            }

            (pages.Max() - pages.Min()).ShouldBeLessThan(2, "the sources take turns");
        }

        _open.ShouldBe(0);
        if (random.OneIn(3)) await caller.SignalAsync();
        if (random.OneIn(2)) await outdated.SignalAsync();
        foreach (var next in new Exception[] { new StaleRouteException(), new OperationCanceledException(), new IOException() })
        {
            failure = next;
            await using var feeds = new Feeds<string>(caller.Token, outdated.Token);
            feeds.Add(0, token => ProduceAsync(isSilent: false, token));
            var ending = await Task.WhenAny(feeds.NextAsync());
            var hasNewMap = next is OperationCanceledException ? outdated.IsCancellationRequested : next is StaleRouteException;
            ending.IsCompletedSuccessfully.ShouldBe(hasNewMap && !caller.IsCancellationRequested);
        }

        async IAsyncEnumerable<string> ProduceAsync(bool isSilent, [EnumeratorCancellation] CancellationToken stop)
        {
            _open++;
            try
            {
                if (isSilent) await PassAsync(99, stop);
                while (true) yield return failure is null ? "page" : throw failure;
            }
            finally
            {
                await PassAsync(0.01, CancellationToken.None);
                _open--;
            }
        }
    }
}
