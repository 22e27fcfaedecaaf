using ActorQuorum.Stores;

namespace ActorQuorum.Tests.Values;

/// <summary>Requests that meet a damaged value get the right result. The tests share one cluster, and use different keys.</summary>
public sealed class ValueRepairTests(ValueRepairTests.SharedCluster shared) : IClassFixture<ValueRepairTests.SharedCluster>
{
    private readonly UncachedCluster _cluster = shared.Cluster;

    [TheoryThat(Needs.UnprotectedFiles)]
    [InlineData(1000)]
    [InlineData(700_000)]
    public async Task A_read_returns_the_right_bytes(int length)
    {
        var value = await PutAndDamageAsync($"read {length}", length, "n1");
        (await _cluster.GetAsync("n1", $"read {length}") == value).ShouldBeTrue();
        _cluster.Loggers.Has("n1 has a corrupt value in").ShouldBeTrue();
    }

    [FactThat(Needs.UnprotectedFiles)]
    public async Task One_intact_copy_is_enough_for_a_comparison()
    {
        var leader = await _cluster.LeaderAsync();
        var (first, second) = (leader.Status.Self.Name, _cluster.Nodes.First(node => node != leader).Status.Self.Name);
        var value = await PutAndDamageAsync("swap", 1000, first, second);

        var swap = new StoreTransaction().WhenValue("swap", value).Put("swap", "new");
        (await leader.Store.CommitAsync(swap).InTime()).IsCommitted.ShouldBeTrue();
        foreach (var name in new[] { first, second }) (await _cluster.GetAsync(name, "swap")).ShouldBe("new");
    }

    [TheoryThat(Needs.UnprotectedFiles)]
    [InlineData("copy")]
    [InlineData("catch")]
    public async Task A_processor_sees_the_healed_value(string processor)
    {
        var value = await PutAndDamageAsync(processor, 1000, "n2");
        await _cluster["n2"].Store.EnqueueAsync(processor, processor).InTime();
        (await _cluster.GetAsync("n2", $"copy of {processor}")).ShouldBe(value);
    }

    [FactThat(Needs.UnprotectedFiles)]
    public async Task A_watch_returns_the_healed_previous_value()
    {
        var value = await PutAndDamageAsync("watch", 1000, "n3");
        var revision = await _cluster["n3"].Store.PutAsync("watch", "new").InTime();
        await using var changes = _cluster["n3"].Store.WatchAsync(StoreRange.Of("watch"), revision).GetAsyncEnumerator();
        (await changes.MoveNextAsync().AsTask().InTime()).ShouldBeTrue();
        changes.Current.Changes.ShouldHaveSingleItem().Previous!.Value.ToString().ShouldBe(value);
    }

    private async Task<string> PutAndDamageAsync(string key, int length, params string[] members)
    {
        var value = await _cluster.PutAsync(key, length);
        foreach (var member in members) _cluster.Damage(member, value);
        return value;
    }

    public sealed class SharedCluster : IAsyncLifetime
    {
        internal UncachedCluster Cluster { get; } = new(3);

        public Task InitializeAsync() => Cluster.StartAllAsync();

        public async Task DisposeAsync() => await Cluster.DisposeAsync();
    }
}
