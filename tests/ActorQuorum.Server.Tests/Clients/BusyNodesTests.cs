using ActorQuorum.Client;

namespace ActorQuorum.Server.Tests.Clients;

public sealed class BusyNodesTests
{
    [Fact]
    public async Task A_client_retries_busy_nodes_within_its_timeout()
    {
        await using var one = await ServerRig.OpenAsync();
        await using var other = await ServerRig.OpenAsync();
        (one.Node.Holds, other.Node.Holds) = (true, true);
        using var client = new QuorumClient(one.Server.Address, other.Server.Address);
        var put = client.Store.PutAsync("a", "1");
        await Eventually.ShouldBeAsync(() => one.Node.Held > 0 && other.Node.Held > 0, "both were asked");

        (one.Node.Holds, other.Node.Holds) = (false, false);

        (await put.InTime()).ShouldBe(2);
    }
}
