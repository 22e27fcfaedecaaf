using ActorQuorum.Client.Calls;
using ActorQuorum.Server.Etcd.Wire;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Server.Tests.Watches;

/// <summary>A follower without watches learns of a commit only with the next heartbeat.</summary>
public sealed class IdleFollowerTests
{
    [Fact]
    [Trait("Length", "medium")]
    public async Task The_first_watch_begins_after_a_completed_write()
    {
        // With two members, a write completes only when the follower has it.
        await using var cluster = await InMemoryCluster.StartAsync(2, electionTimeout: Leadership.SteadyTimeout);
        var leader = await cluster.LeaderAsync();
        var follower = cluster.Nodes.First(node => node != leader);
        await using var server = await ServerFixture.StartAsync(follower, "127.0.0.1:0");
        using var endpoint = new Endpoint(server.Address, login: null);
        await follower.Store.GetAsync("a").InTime();
        for (var round = 0; round < 5; round++)
        {
            await Eventually.ShouldBeAsync(() => follower.Replica.Store.Watches.Count == 0, "the previous watch has ended");
            var revision = await leader.Store.PutAsync("a", "").InTime();
            await Eventually.ShouldBeAsync(
                () => follower.Replica.View.Core.LastIndex >= leader.Replica.View.Core.LastIndex, "the follower has published its log");
            using var call = new Watch.WatchClient(endpoint.Calls).Watch();

            await call.RequestStream.WriteAsync(new() { CreateRequest = new() { Key = ByteString.CopyFromUtf8("a") } });

            (await call.ResponseStream.MoveNext().InTime()).ShouldBeTrue();
            call.ResponseStream.Current.Header.Revision.ShouldBe(revision);
        }
    }
}
