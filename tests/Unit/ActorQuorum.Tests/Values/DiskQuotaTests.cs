using ActorQuorum.Configuration;
using ActorQuorum.Stores;

namespace ActorQuorum.Tests.Values;

/// <summary>Memory and the disk each have a quota.</summary>
public sealed class DiskQuotaTests
{
    private const int QuotaBytes = 200_000;
    private const int ItemBytes = 20_000;

    [Theory]
    [InlineData(true, "bytes in memory, and its quota is 200000; delete keys, or raise storage.quota")]
    [InlineData(false, "bytes, and its disk quota is 200000; delete keys, or raise storage.disk-quota")]
    public async Task The_refusal_names_the_quota_and_deletes_end_it(bool isMemory, string advice)
    {
        await using var cluster = await StartAsync(isMemory);
        var store = cluster["n1"].Store;

        // Keys stay in memory, and large values do not.
        Task<long> PutAsync(int i) =>
            store.PutAsync(ValueFixture.Text($"{i}", isMemory ? ItemBytes : 10), ValueFixture.Text("v", ItemBytes));
        for (var i = 0; i < QuotaBytes / ItemBytes; i++) await PutAsync(i).InTime();
        var refusal = await Should.ThrowAsync<QuorumException>(PutAsync(99).InTime());
        refusal.Error.ShouldBe(QuorumError.NoSpace);
        refusal.Message.ShouldContain(advice);

        await store.DeleteAsync(StoreRange.All).InTime();
        await Retry.WhileAsync(() => PutAsync(99), QuorumError.NoSpace);
        await Eventually.ShouldBeAsync(() => cluster["n1"].Status.StoreSizeBytes < QuotaBytes / 2, "the deleted keys are freed");
    }

    [Fact]
    public async Task History_is_compacted_before_the_disk_quota_refuses_a_put()
    {
        await using var cluster = await StartAsync(isMemory: false);
        for (var i = 0; i < 2 * QuotaBytes / ItemBytes; i++)
            await cluster["n1"].Store.PutAsync("a", ValueFixture.Text("a", ItemBytes)).InTime();
        cluster["n1"].Status.StoreSizeBytes.ShouldBeLessThan(QuotaBytes + (2 * ItemBytes));
    }

    private static async Task<UncachedCluster> StartAsync(bool isMemory)
    {
        var cluster = new UncachedCluster(1);
        await cluster.StartAllAsync(options => options with
        {
            Log = isMemory ? new StorageOptions { QuotaBytes = QuotaBytes } : new StorageOptions { DiskQuotaBytes = QuotaBytes },
        });
        return cluster;
    }
}
