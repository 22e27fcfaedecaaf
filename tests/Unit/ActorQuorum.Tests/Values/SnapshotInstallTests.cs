using ActorQuorum.Configuration;

namespace ActorQuorum.Tests.Values;

/// <summary>A real node installs the leader's snapshot with little disk space and memory.</summary>
public sealed class SnapshotInstallTests
{
    [Theory]
    [Trait("Length", "medium")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_member_installs_a_snapshot_without_writing_the_values_that_it_has(bool lacksMemory)
    {
        await using var cluster = new UncachedCluster(3);
        await cluster.StartAllAsync(Change);
        var leader = await cluster.LeaderAsync();
        var name = cluster.Nodes.First(node => node != leader).Status.Self.Name;
        var kept = await cluster.PutAsync("kept", 100_000);
        await cluster.SnapshotAsync(name);
        await cluster.StopAsync(name);
        for (var i = 0; i < 10; i++) await leader.Store.PutAsync($"added{i}", ValueFixture.Text($"{i}")).InTime();
        foreach (var other in cluster.Nodes) await cluster.SnapshotAsync(other.Status.Self.Name);

        var member = await cluster.StartAsync(name, Change);

        await Eventually.ShouldBeAsync(
            () => member.Status is { CanVote: true, ValueFilesSizeBytes: > 110_000 } status && status.Revision == leader.Status.Revision,
            "the member has caught up");
        member.Status.ValueFilesSizeBytes.ShouldBeLessThan(150_000);
        (await cluster.GetAsync(name, "kept")).ShouldBe(kept);
        (await cluster.GetAsync(name, "added9")).ShouldBe(ValueFixture.Text("9"));
        cluster.Loggers.Has("is restarting to load the snapshot").ShouldBe(lacksMemory);

        NodeOptions Change(NodeOptions options) => options with
        {
            Snapshot = new() { Entries = 1, TrailingEntries = 0 }, Log = options.Log with { InstallBytes = lacksMemory ? 0 : null },
        };
    }
}
