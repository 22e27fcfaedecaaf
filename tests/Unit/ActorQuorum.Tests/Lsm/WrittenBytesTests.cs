using ActorQuorum.Configuration;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Tests.Lsm;

/// <summary>The bytes that a node writes for a steady load do not grow with the keys that the load leaves alone.</summary>
public sealed class WrittenBytesTests
{
    private const int Writes = 1500;

    [Theory]
    [Trait("Length", "long")]
    [InlineData("hot", 400)]
    [InlineData("hot", 60)]
    [InlineData("queue", 400)]
    [InlineData("scattered", 400)]
    [InlineData("growing", 400)]
    public void Upkeep_writes_in_proportion_to_the_load(string shape, int valueBytes)
    {
        var log = new StorageOptions { IndexMemoryBytes = 64_000, SegmentSizeBytes = 256_000, ValueBatchBytes = 2000 };
        var cluster = new SimulatedCluster(1, seed: 5, node => node with { Log = log, Compaction = new() { MaxRevisions = 20 } });
        var node = cluster.RunUntilLeader();
        cluster.RunFor(TimeSpan.FromSeconds(1));
        foreach (var batch in Enumerable.Range(0, 12_000).Chunk(100))
        {
            var puts = Array.ConvertAll(batch, i => cluster.Put(node, $"static/{i * 7919 % 12_000}", new('s', 40)));
            cluster.RunUntil(() => puts.All(put => put.IsEnded), "the puts have ended");
        }

        cluster.RunFor(TimeSpan.FromSeconds(20));
        var before = node.Disk.WrittenBytes;
        for (var i = 0; i < Writes; i++)
        {
            var key = shape switch { "hot" => $"hot/{i % 20}", "scattered" => $"static/{i % 100 * 113}", _ => $"new/{i:d6}" };
            cluster.Put(node, key, new('v', valueBytes));
            if (shape == "queue") cluster.Delete(node, $"new/{i - 20:d6}");
            cluster.RunFor(TimeSpan.FromMilliseconds(20));
        }

        node.View.Index.HasFiles.ShouldBeTrue();
        ((node.Disk.WrittenBytes - before) / (Writes * (valueBytes + 10.0))).ShouldBeLessThan(10);
    }
}
