using ActorQuorum.Client;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Stores;

namespace ActorQuorum.EndToEnd.Tests.Values;

public sealed class QuotaTests
{
    [Fact]
    public async Task The_error_names_the_quota_that_is_full()
    {
        await using var cluster = new RealCluster(2, "actorquorum.storage { quota = 1MiB, disk-quota = 4MiB }");
        await cluster.StartAsync();
        var follower = await cluster.FollowerAsync();
        using var client = new QuorumClient(follower.ClientAddress);

        await FillAsync(client, follower, "storage.disk-quota", keyBytes: 40, valueBytes: 500_000);
        (await CliProcess.RunAsync("status", "--endpoints", follower.ClientAddress)).Output
            .ShouldMatch(@"B +│ 1(\.0)? MiB +│ 4\.\d+ MiB +│ 4(\.0)? MiB ");

        await client.Store.DeleteAsync(StoreRange.All);
        await FillAsync(client, follower, "storage.quota", keyBytes: 100_000, valueBytes: 1);
    }

    /// <summary>Puts keys until the error names the setting. The previous shortage may still be reported at first.</summary>
    private static async Task FillAsync(QuorumClient client, RealNode node, string setting, int keyBytes, int valueBytes)
    {
        Exception? error = null;
        await Poll.UntilAsync(
            $"the error names {setting}",
            async () =>
            {
                error = await Record.ExceptionAsync(
                    () => client.Store.PutAsync($"{Guid.NewGuid()}".PadRight(keyBytes), new byte[valueBytes]));
                if (error is null) return false;
                error.ShouldBeOfType<QuorumException>().Error.ShouldBe(QuorumError.NoSpace, error.Message);
                return error.Message.Contains(setting, StringComparison.Ordinal);
            },
            () => $"{error}");
        var put = await CliProcess.RunAsync("put", "more", "value", "--endpoints", node.ClientAddress);
        put.ExitCode.ShouldBe(1, put.ToString());
        put.Errors.ShouldContain("etcdserver: mvcc: database space exceeded: ");
        put.Errors.ShouldContain(setting);
    }
}
