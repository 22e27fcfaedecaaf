using ActorQuorum.Stores;

namespace ActorQuorum.Tests.Node;

public sealed class StoreWatchTests : IAsyncLifetime
{
    private InMemoryCluster _cluster = null!;

    public async Task InitializeAsync() => _cluster = await InMemoryCluster.StartAsync(3);

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task Every_node_returns_the_changes_of_a_range()
    {
        var leader = await _cluster.LeaderAsync();
        foreach (var node in _cluster.Nodes)
        {
            await using var changes = node.Store.WatchAsync(StoreRange.StartingWith("a/"), fromRevision: 2).GetAsyncEnumerator();
            var revision = await leader.Store.PutAsync("a/1", "first").InTime();
            await leader.Store.PutAsync("b", "other").InTime();
            await leader.Store.CommitAsync(new StoreTransaction().Put("a/2", "2").Put("b", "3").Delete("a/1")).InTime();

            while (await NextAsync(changes) is var earlier && earlier.Revision < revision) earlier.Changes.Count.ShouldBeInRange(1, 2);
            changes.Current.Revision.ShouldBe(revision);
            changes.Current.Changes.ShouldBe([new("a/1", new("a/1", "first", revision, revision, 1), null)]);
            var last = await NextAsync(changes);
            last.Revision.ShouldBe(revision + 2);
            last.Changes.Select(change => (change.Key.ToString(), change.IsDelete, change.Previous?.Value.ToString())).ShouldBe(
                [("a/1", true, "first"), ("a/2", false, revision == 2 ? null : "2")]);
        }
    }

    [Fact]
    public async Task A_watch_without_a_revision_returns_later_changes()
    {
        var leader = await _cluster.LeaderAsync();
        await leader.Store.PutAsync("a", "before").InTime();
        await WaitUntilAppliedAsync(leader);
        var changes = leader.Store.WatchAsync(StoreRange.All);
        await leader.Store.PutAsync("a", "after").InTime();
        await foreach (var change in changes)
        {
            change.Changes.ShouldHaveSingleItem().Entry!.Value.ToString().ShouldBe("after");
            break;
        }
    }

    [Fact]
    public async Task A_compacted_revision_and_a_stopped_node_end_a_watch()
    {
        var leader = await _cluster.LeaderAsync();
        for (var i = 0; i < 5; i++) await leader.Store.PutAsync("a", $"{i}").InTime();
        await leader.ProposeAsync(TestKit.Cluster.StringCommands.Compact(4)).InTime();
        await WaitUntilAppliedAsync(leader);
        var compacted = await Should.ThrowAsync<CompactedException>(
            () => NextAsync(leader.Store.WatchAsync(StoreRange.All, 3).GetAsyncEnumerator()));
        compacted.CompactedRevision.ShouldBe(4);

        var waiting = NextAsync(leader.Store.WatchAsync(StoreRange.All).GetAsyncEnumerator());
        await leader.StopAsync().InTime();
        (await Should.ThrowAsync<QuorumException>(() => waiting)).Error.ShouldBe(QuorumError.Stopped);
    }

    [Fact]
    public async Task A_cancelled_watch_ends()
    {
        using var cancellation = new CancellationTokenSource();
        var waiting = NextAsync(
            _cluster["n1"].Store.WatchAsync(StoreRange.Of("a"), cancellationToken: cancellation.Token).GetAsyncEnumerator());
        await cancellation.CancelAsync();
        await Should.ThrowAsync<OperationCanceledException>(() => waiting);
    }

    /// <summary>Waits until a node has applied all earlier writes, because a watch starts from the node's local state.</summary>
    private static Task<StoreEntry?> WaitUntilAppliedAsync(QuorumNode node) => node.Store.GetAsync("a").InTime();

    private static async Task<StoreChanges> NextAsync(IAsyncEnumerator<StoreChanges> changes)
    {
        (await changes.MoveNextAsync().AsTask().InTime()).ShouldBeTrue();
        return changes.Current;
    }
}
