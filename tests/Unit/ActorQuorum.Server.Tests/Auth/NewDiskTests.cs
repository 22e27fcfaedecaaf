using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Auth;

/// <summary>A member with a new disk passes through the cluster's past. A gate holds it there.</summary>
[Trait("Length", "medium")]
public sealed class NewDiskTests
{
    private static readonly RangeRequest s_range = new() { Key = ByteString.CopyFromUtf8("k"), Serializable = true };

    [Theory]
    [InlineData("nothing", 0)]
    [InlineData("enable", 3)]
    [InlineData("password", 3)]
    public async Task A_member_serves_no_keys_until_it_has_caught_up_and_then_refuses_whom_its_leader_refuses(string change, int finalCode)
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
        var time = new ManualTime();
        await using var server = await ServerFixture.StartAsync(member, "127.0.0.1:0", time: time);
        using var client = new WireClient(server.Address);
        await gate.Reached.InTime();
        var waiting = client.SendAsync(ServerFixture.Range, WireClient.Frame(s_range), timeout: "1H");
        await Eventually.ShouldBeAsync(
            () => waiting.IsCompleted || time.Waiting.Any(wait => wait.TotalMinutes is > 30 and < 60), "the read waits for the member");
        time.Advance(TimeSpan.FromMinutes(45));
        var early = await waiting.InTime();
        gate.Open();
        await member.Store.GetAsync("k").InTime();

        early.Code.ShouldBe(14);
        (await client.CallAsync(ServerFixture.Range, s_range)).Code.ShouldBe(finalCode);
    }
}
