using ActorQuorum.Configuration;
using ActorQuorum.Replicas;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.Tests.Lsm;

/// <summary>A real node reads its index files on real threads.</summary>
public sealed class IndexOnDiskTests : IAsyncLifetime
{
    private const int Keys = 3000;

    private UncachedCluster Cluster { get; } = new(1);

    private QuorumNode Node => Cluster["n1"];

    public async Task InitializeAsync()
    {
        await Cluster.StartAllAsync(WithIndexFiles);
        foreach (var keys in Enumerable.Range(0, Keys).Select(ValueFixture.Key).Chunk(100))
            await Node.Store.CommitAsync(keys.Aggregate(new StoreTransaction(), (all, key) => all.Put(key, key))).InTime();
        await Cluster.ExportAsync("n1");
        await Cluster.StopAsync("n1");
    }

    public async Task DisposeAsync() => await Cluster.DisposeAsync();

    [Fact]
    public async Task A_watch_from_the_past_sees_all_puts_and_a_huge_delete()
    {
        await Cluster.StartAsync("n1", WithIndexFiles);
        Node.Status.StateSizeBytes.ShouldBeLessThan(Node.Status.StoreSizeBytes / 10, "keys in files do not count as memory");
        await Node.Store.DeleteAsync(StoreRange.StartingWith("key")).InTime();

        var revisions = await Node.Store.WatchAsync(StoreRange.StartingWith("key"), 1)
            .Take((Keys / 100) + 1).ToListAsync().AsTask().InTime();

        revisions.Sum(revision => revision.Changes.Count).ShouldBe(2 * Keys);
        revisions[^1].Changes.ShouldAllBe(change => change.Previous!.Value == change.Key);
    }

    [Fact]
    public async Task A_sole_member_without_its_index_files_starts_and_says_so()
    {
        foreach (var path in Directory.GetFiles(Cluster.GetDirectory("n1"), "*.idx", SearchOption.AllDirectories)) File.Delete(path);
        await Cluster.StartAsync("n1", WithIndexFiles);

        await Eventually.ShouldBeAsync(() => Node.Problems.Find(ProblemKind.DamagedIndex) is not null, "the node reports it");
        (await Should.ThrowAsync<QuorumException>(() => Cluster.GetAsync("n1", ValueFixture.Key(5)))).Message.ShouldContain("key index");
    }

    private static NodeOptions WithIndexFiles(NodeOptions options) =>
        options with { Log = options.Log with { IndexMemoryBytes = 64 << 10, ValueBatchBytes = 16 << 10 } };
}
