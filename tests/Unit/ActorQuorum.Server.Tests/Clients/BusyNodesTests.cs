using ActorQuorum.Client;

namespace ActorQuorum.Server.Tests.Clients;

public sealed class BusyNodesTests
{
    [Fact]
    public async Task A_client_retries_busy_nodes_within_its_timeout()
    {
        await using var one = await ServerFixture.OpenAsync();
        await using var other = await ServerFixture.OpenAsync();
        (one.Node.BlocksRequests, other.Node.BlocksRequests) = (true, true);
        using var client = new QuorumClient(one.Server.Address, other.Server.Address);
        var put = client.Store.PutAsync("a", "1");
        await Eventually.ShouldBeAsync(() => one.Node.BlockedCount > 0 && other.Node.BlockedCount > 0, "both were asked");

        (one.Node.BlocksRequests, other.Node.BlocksRequests) = (false, false);

        (await put.InTime()).ShouldBe(2);
    }
}
