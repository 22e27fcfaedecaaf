using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Auth;

/// <summary>A member with a new disk passes through the cluster's past. A gate holds it there.</summary>
[Trait("Length", "medium")]
public sealed class NewDiskTests
{
    private static readonly RangeRequest s_range = new() { Key = ByteString.CopyFromUtf8("k"), Serializable = true };

    [Theory]
    [InlineData("nothing", 0, 0)]
    [InlineData("enable", 14, 3)]
    [InlineData("password", 14, 3)]
    public async Task A_member_that_catches_up_admits_nobody_whom_its_leader_refuses(string change, int earlyCode, int finalCode)
    {
        using var gate = new ApplyGate();
        await using var cluster = await InMemoryCluster.StartAsync(3, electionTimeout: TimeSpan.FromSeconds(2));
        var leader = await cluster.LeaderAsync();
        await Eventually.ShouldBeAsync(() => cluster.Nodes.All(node => node.Status.CanVote), "all members vote");
        var name = cluster.Nodes.First(node => node != leader).Status.Self.Name;
        await cluster[name].DisposeAsync();
        if (change == "password") await leader.EnableAuthAsync();
        await leader.Store.PutAsync("k", "secret");
        await ApplyGate.WriteEntryAsync(leader);
        if (change == "enable") await leader.EnableAuthAsync();
        if (change == "password") await leader.SetPasswordAsync("new");

        var member = await cluster.StartAsync(name, gate.Install);
        await using var server = await ServerFixture.StartAsync(member, "127.0.0.1:0");
        using var client = new WireClient(server.Address);
        await gate.Reached.InTime();
        var early = await client.CallAsync(ServerFixture.Range, s_range);
        gate.Open();
        await member.Store.GetAsync("k").InTime();

        early.Code.ShouldBe(earlyCode);
        (await client.CallAsync(ServerFixture.Range, s_range)).Code.ShouldBe(finalCode);
    }
}
