using System.Runtime.CompilerServices;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Querying;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Journals.Fakes;

namespace ActorQuorum.Tests.Journals;

/// <summary>How the journal's readers retry, share reads, and release their sources.</summary>
[Trait("Kind", "gate")]
public sealed class ReadFaultTests : VirtualTimeTests
{
    private int _requests;
    private int _running;

    [Theory]
    [InlineData(QuorumError.NoLeader, true, true)]
    [InlineData(QuorumError.NoLeader, false, false)]
    [InlineData(QuorumError.Refused, true, false)]
    public void Only_a_live_query_retries_and_only_a_temporary_error(QuorumError error, bool isLive, bool retries) => Run(async () =>
    {
        var store = OpenFailing(error);
        var router = new JournalRouter(new(new Dictionary<string, QuorumStore> { ["first"] = store, ["b"] = store }), new("j"));
        var queries = new MultiClusterQueries(router, isLive);
        using var stop = new CancellationTokenSource();
        Task[] readers =
        [
            new StoreReader(store, isLive).ReadPagesAsync(router.Keys.All, 1, stop.Token).ListAsync(),
            new StoreReader(store, isLive).ReadPagesAsync(router.Keys.All, 32, stop.Token).ListAsync(),
            queries.ByTagAsync(null, JournalPosition.Start, stop.Token).ListAsync(),
            queries.ByPersistenceIdAsync("a", 0, 9, stop.Token).ListAsync(),
            queries.PersistenceIdsAsync(stop.Token).ListAsync(),
        ];
        await PassAsync(0.5);
        await stop.SignalAsync();
        await PassAsync(0.1);

        readers.Select(reader => reader.IsCanceled).ShouldBe(readers.Select(_ => retries));
        foreach (var reader in retries ? [] : readers) (await GetErrorAsync(reader)).ShouldBe(error);
    });

    [Theory]
    [InlineData(QuorumError.NoLeader, true, false)]
    [InlineData(QuorumError.TooLarge, false, false)]
    [InlineData(QuorumError.Refused, false, true)]
    [InlineData(QuorumError.Overloaded, false, true)]
    public void A_node_that_rejects_a_watch_is_not_polled_instead(QuorumError error, bool pauses, bool fails) => Run(async () =>
    {
        var waiting = new StoreReader(OpenFailing(error)).WaitForChangeAsync(new(new byte[1], default), revision: 1, default);
        await PassAsync(0.03);

        waiting.IsCompleted.ShouldBe(!pauses);
        (await GetErrorAsync(waiting)).ShouldBe(fails ? error : null);
    });

    [Fact]
    public void Concurrent_callers_share_the_first_read_that_begins_after_their_call() => Run(async () =>
    {
        var shared = new CoalescedRead(new(new StubGateway(RespondAsync)), new(new byte[1], default));

        await Task.WhenAll(Enumerable.Range(0, 20).Select(async caller =>
        {
            await PassAsync(0.033 * caller);
            var begun = _requests;
            (await shared.ReadAsync(default)).Revision.ShouldBe(begun + 1);
        }));

        async Task<CommandResult> RespondAsync()
        {
            _running++.ShouldBe(0, "only one read may be in flight");
            var revision = ++_requests;
            await PassAsync(0.1);
            _running--;
            return new(0, null, revision, default);
        }
    });

    [Fact]
    public void Busy_sources_take_turns_and_all_sources_are_closed_at_the_end() => Run(async () =>
    {
        var pages = new int[3];
        await using (var feeds = new AsyncPageMerger<string>(default, default))
        {
            feeds.Add(-1, stop => ProduceAsync(silentSeconds: 99, failure: null, stop));
            for (var key = 0; key < pages.Length; key++) feeds.Add(key, stop => ProduceAsync(silentSeconds: 0, failure: null, stop));
            for (var page = 0; page < 12; page++)
            {
                (await feeds.NextAsync()).ShouldNotBeNull();
                pages[feeds.Key]++;
            }
        }

        pages.ShouldBe([4, 4, 4]);
        _running.ShouldBe(0);
    });

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    public void Only_a_newer_cluster_map_ends_the_sources_without_an_error(bool isCancelled, bool isOutdated) => Run(async () =>
    {
        (Exception, bool)[] failures =
            [(new StaleRouteException(), true), (new OperationCanceledException(), isOutdated), (new IOException(), false)];
        foreach (var (failure, hasNewerMap) in failures)
        {
            await using var feeds = new AsyncPageMerger<string>(new(isCancelled), new(isOutdated));
            feeds.Add(0, stop => ProduceAsync(silentSeconds: 0, failure, stop));
            (await Task.WhenAny(feeds.NextAsync())).IsCompletedSuccessfully.ShouldBe(hasNewerMap && !isCancelled, failure.Message);
        }
    });

    private QuorumStore OpenFailing(QuorumError error) => new(new RelayGateway(() =>
    {
        _requests++.ShouldBeLessThan(200, "a reader must pause between its attempts");
        throw new QuorumException(error, "the cluster fails");
    }));

    private async IAsyncEnumerable<string> ProduceAsync(
        int silentSeconds, Exception? failure, [EnumeratorCancellation] CancellationToken stop)
    {
        _running++;
        try
        {
            if (silentSeconds > 0) await PassAsync(silentSeconds, stop);
            while (true) yield return failure is null ? "page" : throw failure;
        }
        finally
        {
            await PassAsync(0.01, CancellationToken.None);
            _running--;
        }
    }
}
