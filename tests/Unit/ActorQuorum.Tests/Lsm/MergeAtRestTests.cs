using ActorQuorum.Configuration;
using ActorQuorum.StateMachine.Lsm.Merges;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Tests.Lsm;

/// <summary>When the writes pause, a node merges its smaller runs, so that reads ask fewer layers.</summary>
public sealed class MergeAtRestTests
{
    [Theory]
    [InlineData(new[] { 1600, 1600, 400, 400, 100 }, 3)]
    [InlineData(new[] { 3200, 3200, 800, 20 }, 0)]
    [InlineData(new[] { 1600, 100, 100 }, 0)]
    public void It_leaves_large_runs_alone_and_rewrites_none_for_a_much_smaller_one(int[] keysFromOldest, int merged)
    {
        var fixture = IndexFixture.Create(memoryBytes: 50_000, segmentBytes: 64_000);
        foreach (var (run, keys) in keysFromOldest.Index())
        {
            for (var i = 0; i < keys; i++) fixture.Apply(StringCommands.Put($"key{i:D5}-{run}", "v"));
            fixture.Flush();
        }

        fixture.Plan().ChooseRoutine().ShouldBeNull();
        fixture.Plan().ChooseIdleMerge().ShouldBe(merged == 0 ? null : new MergeChoice(0, merged));
    }

    [Fact]
    public void A_node_waits_for_the_pause()
    {
        var log = new StorageOptions { IndexMemoryBytes = 8000, IndexBlockBytes = 256 };
        var cluster = new SimulatedCluster(1, seed: 5, node => node with { Log = log });
        var node = cluster.RunUntilLeader();
        var keys = 0;

        // Routine merges alone would have had ample time.
        while (keys < 600 || CountLayers() < 6)
        {
            keys.ShouldBeLessThan(3000, "the merges do not wait");
            for (var i = 0; i < 30; i++) cluster.Put(node, $"k{keys++}", "v");
            cluster.RunFor(TimeSpan.FromSeconds(1));
        }

        cluster.RunFor(TimeSpan.FromSeconds(1));
        var busy = CountLayers();
        cluster.RunFor(TimeSpan.FromSeconds(10));

        CountLayers().ShouldBeLessThan(busy);
        CountLayers().ShouldBeLessThanOrEqualTo(4);

        int CountLayers() => node.Actors!.View.State.View.Index.Older.All.Length;
    }
}
