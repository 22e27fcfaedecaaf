using System.Text;
using ActorQuorum.Configuration;
using ActorQuorum.DataDirectories;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Values;
using static ActorQuorum.Tests.Lsm.CorruptIndexCluster;

namespace ActorQuorum.Tests.Lsm;

/// <summary>A recovery keeps the readable keys of a damaged index.</summary>
public sealed class IndexSalvageTests
{
    [Theory]
    [Trait("Kind", "search")]
    [Trait("Length", "long")]
    [InlineData(1)]
    [InlineData(2)]
    public void Each_key_keeps_its_newest_version_or_lies_in_a_named_range(int seed)
    {
        var fixture = new CorruptIndexCluster(seed, nodes: 1);
        fixture.RevokeLease();
        fixture.Cluster.RunUntil(
            () => GetLayers(fixture.Leader) is { HasRangeTombstones: true, HasMemtables: false }, "the index has a removal");
        var node = fixture.Leader;
        var live = GetLayers(node).ScanNewest(KeyRange.All).ToList();
        var expected = live.Select(Describe).ToHashSet();
        List<int> losses = [];
        foreach (var file in GetLayers(node).Files)
        {
            for (var offset = fixture.Random.Next(100); offset < file.Metadata.SizeBytes; offset += 300)
            {
                node.Disk.FlipBit(GetPath(file), offset);

                var salvage = IndexSalvage.Find(node.View.Index).ShouldNotBeNull();

                var kept = salvage.ListKept().Select(Describe).ToHashSet();
                kept.Except(expected).ShouldBeEmpty();
                var lost = live.FindAll(version => !kept.Contains(Describe(version)));
                lost.Count.ShouldBe(salvage.LostKeys);
                lost.ShouldAllBe(version => salvage.LostRanges.Exists(range => range.Contains(version.Key)));
                losses.Add(lost.Count);
                node.Disk.FlipBit(GetPath(file), offset);
            }
        }

        losses.RemoveAll(count => count == 0);
        losses.Order().ElementAt(losses.Count / 2).ShouldBeLessThan(15, "a block has few keys");
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_recovered_node_has_the_readable_keys_their_values_and_the_writes_of_its_log()
    {
        await using var cluster = new UncachedCluster(1);
        await cluster.StartAllAsync(WithIndexFiles);
        var store = cluster["n1"].Store;
        var large = await cluster.PutAsync("large");
        var damagedValue = await cluster.PutAsync("damaged");
        var keys = Enumerable.Range(0, 2000).Select(ValueFixture.Key).ToList();
        foreach (var batch in keys.Chunk(100))
            await store.CommitAsync(batch.Aggregate(new StoreTransaction(), (all, key) => all.Put(key, $"old {key};"))).InTime();
        await cluster.ExportAsync("n1");
        await store.PutAsync(keys[1000], "the newer version").InTime();
        await cluster.ExportAsync("n1");
        await store.PutAsync("logged", "1").InTime();
        await cluster.StopAsync("n1");
        cluster.Damage("n1", damagedValue);
        DamageAll(cluster.GetDirectory("n1"), "the newer version");

        IndexSalvage salvage;
        using (var offline = OfflineNodeStore.Open(new LocalFileSystem(), cluster.Options("n1")))
        {
            var state = offline.Read().CheckIndex();
            salvage = state.Salvage.ShouldNotBeNull();
            state.Durable.Base.Index.ShouldBe(state.CommittedIndex, "a new member must not apply the entries with the lost keys");
            var lost = state.FindLostKeys();
            lost.ShouldHaveSingleItem().Name.ShouldBe("damaged");
            offline.MakeSolo(state, new Incarnations(TimeProvider.System).Next, QuorumNode.NewId, DateTimeOffset.UtcNow, lost);
        }

        await cluster.StartAsync("n1", WithIndexFiles);
        (await cluster.GetAsync("n1", keys[1000])).ShouldBeNull();
        foreach (var key in keys.Where(key => !salvage.LostRanges.Exists(range => range.Contains(Encoding.UTF8.GetBytes(key)))))
            (await cluster.GetAsync("n1", key)).ShouldBe($"old {key};");
        salvage.LostKeys.ShouldBeInRange(1, 100);
        (await cluster.GetAsync("n1", "large"), await cluster.GetAsync("n1", "logged")).ShouldBe((large, "1"));
        (await cluster.GetAsync("n1", "damaged")).ShouldBeNull();
        await cluster.ExportAsync("n1");
    }

    private static string Describe(KeyVersion version) => $"{Encoding.UTF8.GetString(version.Key)} {version.ModRevision}";

    /// <summary>A merged file can still be on the disk, so several files can have the text.</summary>
    private static void DamageAll(string directory, string text)
    {
        foreach (var path in Directory.GetFiles(directory, "*.idx", SearchOption.AllDirectories))
        {
            var bytes = File.ReadAllBytes(path);
            var offset = bytes.AsSpan().IndexOf(Encoding.UTF8.GetBytes(text));
            if (offset < 0) continue;
            bytes[offset] ^= 1;
            File.WriteAllBytes(path, bytes);
        }
    }

    private static NodeOptions WithIndexFiles(NodeOptions options) =>
        options with { Log = options.Log with { IndexMemoryBytes = 64 << 10 } };
}
