using ActorQuorum.Copies;
using ActorQuorum.Stores;

namespace ActorQuorum.Server.Tests.Clients;

public sealed class LocalCopyTests
{
    private static readonly StoreRange s_keys = StoreRange.StartingWith("k/");

    [Fact]
    public async Task A_whole_range_is_read_at_one_revision()
    {
        await using var served = await ServedNode.StartAsync();
        await FillAsync(served.Store, 1200);
        List<StoreEntry> read = [];

        await foreach (var entry in served.Connect().Store.ReadAllAsync(s_keys))
        {
            if (read.Count == 0) await served.Store.DeleteAsync(s_keys).InTime();
            read.Add(entry);
        }

        read.Select(entry => entry.Key.ToString()).ShouldBe(Enumerable.Range(0, 1200).Select(i => $"k/{i:d4}"));
    }

    [Fact]
    public async Task A_compaction_during_the_pages_is_reported()
    {
        await using var served = await ServedNode.StartAsync();
        await FillAsync(served.Store, 200);

        await Should.ThrowAsync<CompactedException>(async () =>
        {
            await foreach (var _ in served.Connect().Store.ReadPagesAsync(s_keys)) await served.CompactAsync();
        });
    }

    /// <summary>Each transaction gives both halves of a pair the same value.</summary>
    [Theory]
    [Trait("Length", "medium")]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task A_copy_follows_through_outages_compactions_and_replaced_stores_and_never_shows_half_a_transaction(int seed)
    {
        var random = new Random(seed);
        await using var served = await ServedNode.StartAsync();
        await FillAsync(served.Store, random.Next(300));
        await using var copy = new LocalCopy(served.Connect().Store, s_keys);
        var torn = copy.FollowAsync().CountAsync(state => Get(state, "k/left") != Get(state, "k/right")).AsTask();
        await copy.LoadAsync().InTime();

        for (var step = 0; step < 6; step++)
        {
            var fault = (step + seed) % 3;
            if (fault == 1) await served.StopServingAsync();
            if (fault == 2) await served.ReplaceAsync();
            if (fault != 0) await Eventually.ShouldBeAsync(() => !copy.Current.IsCurrent, "the copy says that it is stale");
            await served.Store.DeleteAsync(StoreRange.Between("k/0", $"k/0{random.Next(300):d3}")).InTime();
            await FillAsync(served.Store, random.Next(100));
            for (var i = random.Next(20); i > 0; i--)
                await served.Store.CommitAsync(new StoreTransaction().Put("k/left", $"{step} {i}").Put("k/right", $"{step} {i}")).InTime();
            if (random.Next(2) == 0) await served.CompactAsync();
            if (fault != 0) await served.ServeAsync();

            var expected = await served.Store.ReadAllAsync(s_keys).ToListAsync();
            await Eventually.ShouldBeAsync(
                () => copy.Current is { IsCurrent: true } state && state.Entries.Values.SequenceEqual(expected), "the copy has all keys");
        }

        await copy.DisposeAsync();
        (await torn.InTime()).ShouldBe(0);
    }

    [Fact]
    public async Task A_copy_reads_once_and_then_only_watches()
    {
        await using var served = await ServedNode.StartAsync();
        CountingGateway? counted = null;
        await using var copy = new LocalCopy(served.Connect().Store.WithGatewayDecorator(inner => counted = new(inner)), s_keys);
        await copy.LoadAsync().InTime();

        for (var i = 0; i < 20; i++)
        {
            var revision = await served.Store.PutAsync("k/a", "").InTime();
            await copy.FollowAsync().FirstAsync(state => state.Revision == revision).AsTask().InTime();
        }

        counted!.Queries.ShouldBe(1);
    }

    [Fact]
    public async Task A_copy_that_outgrows_its_limit_keeps_its_keys_and_says_why()
    {
        await using var served = await ServedNode.StartAsync();
        await served.Store.PutAsync("k/small", "").InTime();
        await using var copy = new LocalCopy(served.Store, s_keys, maxBytes: 1000);
        await copy.LoadAsync().InTime();

        await served.Store.PutAsync("k/large", new byte[1000]).InTime();

        var state = await copy.FollowAsync().FirstAsync(state => state.Problem is not null).AsTask().InTime();
        state.Problem!.Message.ShouldContain("limit of 1000 bytes");
        state.Entries.Keys.ShouldBe(["k/small"]);
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task The_copy_of_a_node_without_a_leader_is_stale()
    {
        await using var cluster = await InMemoryCluster.StartAsync(3);
        await cluster.LeaderAsync();
        await using var copy = new LocalCopy(cluster["n1"].Store, s_keys);
        await copy.LoadAsync(Eventually.Deadline).InTime();

        await cluster["n2"].StopAsync().InTime();
        await cluster["n3"].StopAsync().InTime();

        await Eventually.ShouldBeAsync(() => copy.Current.StaleSince is not null, "the copy says that it is stale");
    }

    private static Bytes? Get(LocalCopyState state, string key) => state.Entries.GetValueOrDefault(key)?.Value;

    private static async Task FillAsync(QuorumStore store, int keys)
    {
        foreach (var part in Enumerable.Range(0, keys).Chunk(100))
            await store.CommitAsync(part.Aggregate(new StoreTransaction(), (all, i) => all.Put($"k/{i:d4}", $"{keys}"))).InTime();
    }

    private sealed class CountingGateway(IStoreGateway inner) : IStoreGateway
    {
        public int Queries { get; private set; }

        public Task<CommandResult> ProposeAsync(StoreRequest command, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public Task<CommandResult> QueryAsync(StoreRequest query, Consistency consistency, CancellationToken cancellationToken)
        {
            Queries++;
            return inner.QueryAsync(query, consistency, cancellationToken);
        }

        public IAsyncEnumerable<StoreChanges> WatchAsync(StoreWatchRequest watch, CancellationToken cancellationToken) =>
            inner.WatchAsync(watch, cancellationToken);
    }
}
