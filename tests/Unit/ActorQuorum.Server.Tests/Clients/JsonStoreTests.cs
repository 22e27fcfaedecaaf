using System.Text.Json;
using System.Text.Json.Serialization;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Searches;

namespace ActorQuorum.Server.Tests.Clients;

public sealed partial class JsonStoreTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Concurrent_updates_all_count_and_keep_the_lease(bool isEmbedded)
    {
        await using var served = await ServedNode.StartAsync();
        var store = isEmbedded ? served.Store : served.Connect().Store;
        var stocks = store.AsJson(StockJson.Default.Stock);
        var lease = await store.Leases.GrantAsync(TimeSpan.FromHours(1)).InTime();
        (await stocks.GetAsync("stock").InTime()).ShouldBeNull();
        await stocks.PutAsync("stock", new(0), lease).InTime();

        var written = await Task.WhenAll(Enumerable.Range(0, 5).Select(_ => stocks.UpdateAsync("stock", AddOne))).InTime();

        // Each idempotency key is used by two concurrent calls.
        await Task.WhenAll(Enumerable.Range(0, 10).Select(i => stocks.UpdateAsync("stock", AddOne, $"delivery-{i / 2}"))).InTime();

        written.Select(stock => stock.Count).Order().ShouldBe([1, 2, 3, 4, 5]);
        var entry = (await stocks.RangeAsync(StoreRange.All).InTime()).ShouldHaveSingleItem();
        (entry.Value.Count, $"{entry.Raw.Value}", entry.Raw.Lease).ShouldBe((10, """{"Count":10}""", lease));

        static Stock AddOne(Stock? stock) => new(stock!.Count + 1);
    }

    [Theory]
    [InlineData("{")]
    [InlineData("")]
    [InlineData("null")]
    [InlineData("""{"Amount":7}""")]
    [InlineData("""{"Count":"many"}""")]
    [InlineData("""{"Count":-1}""")]
    public async Task An_unreadable_value_names_its_key_and_does_not_end_a_watch(string stored)
    {
        await using var served = await ServedNode.StartAsync();
        var stocks = served.Store.AsJson<Stock>();
        var revision = await served.Store.PutAsync("stock/bad", stored).InTime();
        await stocks.PutAsync("stock/good", new(1)).InTime();

        var watched = await stocks.WatchAsync(StoreRange.All, revision).Take(2).ToListAsync().AsTask().InTime();
        var listed = await stocks.ListAndWatchAsync(StoreRange.All).FirstAsync().AsTask().InTime();

        (watched[0].IsSnapshot, listed.IsSnapshot).ShouldBe((false, true));
        foreach (var changes in new[] { listed.Changes, [.. watched.SelectMany(next => next.Changes)] })
        {
            Should.Throw<JsonException>(() => changes[0].Entry!.Value).Message.ShouldContain("'stock/bad'");
            (changes[0].Entry!.Error is null, changes[1].Entry!.Error, changes[1].Entry!.Value.Count).ShouldBe((false, null, 1));
        }

        (await Should.ThrowAsync<JsonException>(stocks.UpdateAsync("stock/bad", _ => new(1)).InTime())).Message.ShouldContain("stock/bad");
        $"{(await served.Store.GetAsync("stock/bad").InTime())!.Value}".ShouldBe(stored);
    }

    [Fact]
    public async Task One_idempotency_key_updates_each_key_once_whatever_the_case_of_its_names()
    {
        await using var served = await ServedNode.StartAsync();
        var stocks = served.Connect().Store.AsJson<Stock>();
        await served.Store.PutAsync("from", """{"count":100}""").InTime();

        for (var attempt = 0; attempt < 2; attempt++)
        {
            await stocks.UpdateAsync("from", stock => new(stock!.Count - 30), "transfer").InTime();
            await stocks.UpdateAsync("to", stock => new((stock?.Count ?? 0) + 30), "transfer").InTime();
        }

        (await stocks.RangeAsync(StoreRange.All).InTime()).Select(entry => entry.Value.Count).ShouldBe([70, 30]);
    }

    [Fact]
    public async Task A_function_that_throws_fails_the_update_unless_it_was_already_applied()
    {
        await using var served = await ServedNode.StartAsync();
        var stocks = served.Connect().Store.AsJson<Stock>(JsonSerializerOptions.Web);
        await stocks.PutAsync("stock", new(1)).InTime();

        await TakeAsync("first");
        await TakeAsync("first");
        await Should.ThrowAsync<ArgumentOutOfRangeException>(TakeAsync("second"));
        await stocks.PutAsync("stock", new(5)).InTime();
        await TakeAsync("second");

        $"{(await served.Store.GetAsync("stock").InTime())!.Value}".ShouldBe("""{"count":4}""");
        var keyed = served.Store.WithIdempotencyKey("key").AsJson<int>();
        await Should.ThrowAsync<InvalidOperationException>(keyed.UpdateAsync("count", count => count + 1));

        Task TakeAsync(string order) => stocks.UpdateAsync("stock", stock => new(stock!.Count - 1), order).InTime();
    }

    [Theory]
    [InlineData(3, false)]
    [InlineData(30, true)]
    public void An_update_whose_response_is_lost_is_applied_once(int outageSeconds, bool isUnknown)
    {
        var cluster = new SimulatedCluster(nodes: 3, seed: 1);
        var leader = cluster.RunUntilLeader();
        QuorumError? error = null;
        var writer = cluster.StartProgram("writer", async program =>
        {
            var failure = await Record.ExceptionAsync(() => program.Store.AsJson<int>().UpdateAsync("count", count => count + 1));
            error = ((QuorumException?)failure)?.Error;
        });
        cluster.RunUntil(() => leader.Content.ContainsKey("count"), "the update is applied");

        cluster.Isolate(writer);
        cluster.RunFor(TimeSpan.FromSeconds(outageSeconds));
        cluster.Heal();
        cluster.RunFor(TimeSpan.FromSeconds(30));

        (writer.IsCompleted, error, ReadCount(cluster)).ShouldBe((true, isUnknown ? QuorumError.OutcomeUnknown : null, 1));
    }

    /// <summary>The search restarts a program after a kill or an error, so it repeats all its updates.</summary>
    [Fact]
    [Trait("Length", "medium")]
    public void Updates_with_idempotency_keys_are_applied_once_under_faults() => FaultSearch.Run(
        (cluster, faults) =>
        {
            cluster.StartProgram("ann", CountAsync);
            cluster.StartProgram("bob", CountAsync);

            faults.Run();

            ReadCount(cluster).ShouldBe(6);
        },
        new() { OnPassed = summary => summary.UnknownOutcomes.ShouldBePositive() });

    [Fact]
    public async Task An_error_is_transient_if_its_cause_passes()
    {
        await using var served = await ServedNode.StartAsync();
        var client = served.Connect();
        client.Dispose();

        var disposed = await Should.ThrowAsync<QuorumException>(client.Store.GetAsync("key").InTime());

        (disposed.Error, disposed.IsTransient).ShouldBe((QuorumError.Stopped, false));
        Enum.GetValues<QuorumError>().Where(error => new QuorumException(error, "").IsTransient).ShouldBe(
        [
            QuorumError.NoLeader, QuorumError.TimedOut, QuorumError.OutcomeUnknown, QuorumError.Overloaded, QuorumError.Stopped,
            QuorumError.LeaderUnreachable, QuorumError.ChangeInProgress, QuorumError.LearnerBehind,
        ]);
    }

    private static async Task CountAsync(ProgramContext program)
    {
        for (var i = 0; i < 3; i++) await program.Store.AsJson<int>().UpdateAsync("count", count => count + 1, $"{program.Name}-{i}");
    }

    private static int ReadCount(SimulatedCluster cluster) => cluster.Run(program => program.Store.AsJson<int>().GetAsync("count"))!.Value;

    internal sealed record Stock(int Count)
    {
        public int Count { get; } = Count >= 0 ? Count : throw new ArgumentOutOfRangeException(nameof(Count));
    }

    [JsonSerializable(typeof(Stock))]
    private sealed partial class StockJson : JsonSerializerContext;
}
