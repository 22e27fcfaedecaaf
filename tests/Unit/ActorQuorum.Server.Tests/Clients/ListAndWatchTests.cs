using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Server.Tests.Clients;

public sealed class ListAndWatchTests
{
    private static readonly StoreRange s_range = StoreRange.StartingWith("own/");

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_snapshot_is_followed_by_every_change(bool isEmbedded)
    {
        await using var served = await ServedNode.StartAsync();
        var store = isEmbedded ? served.Store : served.Connect().Store;
        await using var stream = store.ListAndWatchAsync(s_range).GetAsyncEnumerator();
        (await NextAsync(stream)).ShouldBe("snapshot");

        await served.Store.PutAsync("own/a", "1").InTime();
        await served.Store.PutAsync("own/a", "2").InTime();
        await served.Store.DeleteAsync("own/a").InTime();

        string[] seen = [await NextAsync(stream), await NextAsync(stream), await NextAsync(stream)];
        seen.ShouldBe(["changes own/a=1", "changes own/a=2", "changes own/a="]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_stream_starts_over_after_a_compaction(bool isEmbedded)
    {
        await using var served = await ServedNode.StartAsync();
        var store = isEmbedded ? served.Store : served.Connect().Store;
        await served.Store.PutAsync("own/a", "1").InTime();
        await using var stream = store.ListAndWatchAsync(s_range).GetAsyncEnumerator();
        (await NextAsync(stream)).ShouldBe("snapshot own/a=1");

        await served.Store.DeleteAsync("own/a").InTime();
        await served.Store.PutAsync("own/b", "2").InTime();
        await served.CompactAsync();

        (await NextAsync(stream)).ShouldBe("snapshot own/b=2");
        await served.Store.PutAsync("own/c", "3").InTime();
        (await NextAsync(stream)).ShouldBe("changes own/c=3");
    }

    [Fact]
    public async Task The_stream_starts_over_if_the_cluster_is_replaced_while_the_reader_handles_the_snapshot()
    {
        await using var served = await ServedNode.StartAsync();
        var store = served.Connect().Store;
        for (var i = 1; i <= 5; i++) await store.PutAsync("own/old", $"{i}").InTime();
        await using var stream = store.ListAndWatchAsync(s_range).GetAsyncEnumerator();
        (await NextAsync(stream)).ShouldBe("snapshot own/old=5");

        await served.ReplaceAsync();
        await served.ServeAsync();
        await served.Store.PutAsync("own/new", "1").InTime();
        await store.GetAsync("own/new").InTime();

        (await NextAsync(stream)).ShouldBe("snapshot own/new=1");
    }

    [Fact]
    public async Task A_rejection_a_stopped_node_and_a_cancellation_end_the_stream()
    {
        await using var served = await ServedNode.StartAsync();
        await served.AddAliceAsync("other/");
        using var stop = new CancellationTokenSource();
        await using var denied = served.Connect(";User=alice;Password=a").Store.ListAndWatchAsync(s_range).GetAsyncEnumerator();
        await using var cancelled = served.Store.AsJson<int>().ListAndWatchAsync(s_range).GetAsyncEnumerator(stop.Token);
        await using var stopped = served.Store.ListAndWatchAsync(s_range).GetAsyncEnumerator();
        await cancelled.MoveNextAsync().AsTask().InTime();
        await NextAsync(stopped);

        var denial = await Should.ThrowAsync<QuorumException>(NextAsync(denied));
        (denial.Cause, denial.IsTransient).ShouldBe((FailureCause.NotPermitted, false));
        var waiting = cancelled.MoveNextAsync().AsTask();
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting.InTime());
        await served.Node.DisposeAsync();
        (await Should.ThrowAsync<QuorumException>(NextAsync(stopped))).Error.ShouldBe(QuorumError.Stopped);
    }

    [Fact]
    public void The_stream_waits_through_outages_and_misses_no_change()
    {
        var cluster = new SimulatedCluster(nodes: 3, seed: 1);
        List<string> seen = [];
        var reader = cluster.StartProgram("reader", async program =>
        {
            await foreach (var changes in program.Store.ListAndWatchAsync(s_range)) seen.Add(Describe(changes));
        });

        for (var i = 1; i <= 3; i++)
        {
            cluster.Isolate(reader);
            cluster.Run(program => program.Store.PutAsync("own/a", $"{i}"));
            cluster.RunFor(TimeSpan.FromSeconds(30));
            cluster.Heal();
            cluster.RunUntil(() => seen.Count == i, "the reader catches up", withinSeconds: 30);
        }

        seen.ShouldBe(["snapshot own/a=1", "changes own/a=2", "changes own/a=3"]);
    }

    private static async Task<string> NextAsync(IAsyncEnumerator<StoreChanges> stream)
    {
        (await stream.MoveNextAsync().AsTask().InTime()).ShouldBeTrue();
        return Describe(stream.Current);
    }

    private static string Describe(StoreChanges changes) =>
        (changes.IsSnapshot ? "snapshot" : "changes") + string.Concat(changes.Changes.Select(next => $" {next.Key}={next.Entry?.Value}"));
}
