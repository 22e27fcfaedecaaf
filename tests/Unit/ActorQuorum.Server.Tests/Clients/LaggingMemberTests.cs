using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Calls;

namespace ActorQuorum.Server.Tests.Clients;

public sealed class LaggingMemberTests
{
    [Fact]
    public void Clients_behind_one_address_leave_a_member_that_has_a_leader_but_gets_no_entries()
    {
        var cluster = new SimulatedCluster(nodes: 3, seed: 1);
        var router = new ClientRouter(cluster, ClientRouterKind.Balancer);
        cluster.RunUntilConverged();
        var program = cluster.StartProgram("service");
        var stores = program.Run(async _ =>
            Enumerable.Range(0, 12).Select(_ => router.Connect(program.Link, () => program.Process).Store).ToArray());
        program.Run(_ => Task.WhenAll(stores.Select(CanReadAsync))).ShouldAllBe(canRead => canRead);
        var follower = cluster.Nodes.First(node => node != cluster.Leader);
        cluster.Drop(message => message.To == follower.Name && message.Kind == "AppendEntries");
        cluster.Put(cluster.Leader!, "key", "");
        cluster.RunFor(TimeSpan.FromSeconds(1));
        var before = cluster.Now;

        program.Run(_ => Task.WhenAll(stores.Select(CanReadAsync))).ShouldAllBe(canRead => canRead);

        (cluster.Now - before).ShouldBeGreaterThan(TimeSpan.FromSeconds(1), "no client used the lagging member");
    }

    /// <summary>Tries several times, because a new connection can reach the same member.</summary>
    private static async Task<bool> CanReadAsync(QuorumStore store)
    {
        for (var attempt = 0; attempt < 5; attempt++)
        {
            try
            {
                await store.GetAsync("key");
                return true;
            }
            catch (QuorumException e) when (e.IsTemporary)
            {
                // The member has timed out.
            }
        }

        return false;
    }
}
