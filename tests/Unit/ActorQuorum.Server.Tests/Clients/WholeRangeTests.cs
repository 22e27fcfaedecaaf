using ActorQuorum.Etcd;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Clients;

/// <summary><c>RangeAsync</c> without a limit returns every key at one revision, or fails.</summary>
public sealed class WholeRangeTests : IAsyncLifetime
{
    private const int Keys = 1500;

    private static readonly StoreRange s_jobs = StoreRange.StartingWith("jobs/");

    private ServedNode _served = null!;

    public async Task InitializeAsync()
    {
        _served = await ServedNode.StartAsync();
        foreach (var numbers in Enumerable.Range(0, Keys).Chunk(100))
            await _served.Store.CommitAsync(numbers.Aggregate(new StoreTransaction(), (all, i) => all.Put($"jobs/{i:d4}", "old"))).InTime();
    }

    public async Task DisposeAsync() => await _served.DisposeAsync();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Every_call_without_a_limit_returns_all_keys(bool isEmbedded)
    {
        var store = isEmbedded ? _served.Store : _served.Connect().Store;

        var pages = await Task.WhenAll(
            store.RangeAsync(s_jobs),
            store.RangeAsync(s_jobs, cancellationToken: CancellationToken.None),
            store.RangeAsync(s_jobs, consistency: Consistency.Serializable),
            store.RangeAsync(s_jobs, consistency: Consistency.Serializable, cancellationToken: CancellationToken.None)).InTime();

        pages.ShouldAllBe(page => page.Entries.Count == Keys && page.Count == Keys && !page.IsMore);
        pages[0].Entries.Select(entry => entry.Key.ToString()).ShouldBe(Enumerable.Range(0, Keys).Select(i => $"jobs/{i:d4}"));
        (await store.RangeAsync(s_jobs, limit: 1000).InTime()).Entries.Count.ShouldBe(1000);
    }

    [Theory]
    [InlineData(false, "old")]
    [InlineData(true, "new")]
    public async Task Changes_between_the_pages_are_seen_all_or_not_at_all(bool compacts, string expected)
    {
        var pages = 0;
        var store = AfterEachPage(async _ =>
        {
            if (++pages > 1) return;
            await _served.Store.CommitAsync(new StoreTransaction().Put("jobs/0000", "new").Put("jobs/1499", "new"));
            if (compacts) await _served.CompactAsync();
        });

        var page = await store.RangeAsync(s_jobs).InTime();

        (page.Entries.Count, $"{page.Entries[0].Value}", $"{page.Entries[^1].Value}").ShouldBe((Keys, expected, expected));
        page.Revision.ShouldBeGreaterThanOrEqualTo(page.Entries[0].ModRevision);
    }

    [Fact]
    public async Task A_read_that_is_compacted_every_time_fails()
    {
        var store = AfterEachPage(_ => _served.CompactAsync());

        var error = await Should.ThrowAsync<QuorumException>(store.RangeAsync(s_jobs).InTime());

        error.Error.ShouldBe(QuorumError.TimedOut);
        error.Message.ShouldContain("compacted");
    }

    [Theory]
    [InlineData(3_000_000, 1)]
    [InlineData((2 << 20) - 100, 2)]
    public async Task A_range_beyond_the_size_limit_fails_as_soon_as_that_is_known(long count, int expectedPages)
    {
        var pages = 0;
        var store = AfterEachPage(page =>
        {
            if (++pages == 1) page.Count = count;
            return Task.CompletedTask;
        });

        var error = await Should.ThrowAsync<QuorumException>(store.RangeAsync(s_jobs).InTime());

        (error.Error, pages).ShouldBe((QuorumError.TooLarge, expectedPages));
        error.Message.ShouldContain("256 MiB");
    }

    [Fact]
    public async Task Counting_transfers_no_keys()
    {
        List<int> transferred = [];
        var store = AfterEachPage(page =>
        {
            transferred.Add(page.Kvs.Count);
            return Task.CompletedTask;
        });

        (await store.CountAsync(s_jobs).InTime()).ShouldBe(Keys);

        transferred.ShouldBe([0]);
        (await _served.Store.CountAsync(StoreRange.Of("jobs/0007"), Consistency.Serializable).InTime()).ShouldBe(1);
        (await _served.Store.CountAsync(StoreRange.StartingWith("other/")).InTime()).ShouldBe(0);
    }

    private QuorumStore AfterEachPage(Func<RangeResponse, Task> action) =>
        _served.Connect().Store.WithGatewayDecorator(inner => new PageObserver(inner, action));

    private sealed class PageObserver(IStoreGateway inner, Func<RangeResponse, Task> action) : GatewayDecorator(inner)
    {
        public override async Task<CommandResult> QueryAsync(
            StoreRequest query, Consistency consistency, CancellationToken cancellationToken)
        {
            var result = await base.QueryAsync(query, consistency, cancellationToken);
            if (!result.IsSuccess) return result;
            var page = RangeResponse.Parser.ParseFrom(result.Payload.Span);
            await action(page);
            return result with { Payload = page.ToByteArray() };
        }
    }
}
