using ActorQuorum.AkkaHosting.Tests.Harness;
using Akka.Cluster.Hosting.SBR;

namespace ActorQuorum.AkkaHosting.Tests.Clusters;

public sealed class LeaseMajorityTests
{
    /// <summary>With other lease implementations, this scenario shuts down the whole cluster (Akka.Management #3397).</summary>
    [Fact]
    [Trait("Length", "medium")]
    public async Task Exactly_one_side_survives_a_partition_even_if_the_quorum_loses_its_leader_at_the_same_time()
    {
        await using var quorum = await InMemoryCluster.StartAsync(3);
        var leader = await quorum.LeaderAsync();
        var others = quorum.Nodes.Where(node => node != leader).ToArray();
        var lease = new QuorumLeaseOptions { OperationTimeout = TimeSpan.FromSeconds(20) };
        var nodes = await ShopNode.StartAsync(
            [others[0], others[0], others[1], others[1]],
            akka => akka.WithQuorumLease(lease),
            cluster => cluster.SplitBrainResolver = new LeaseMajorityOption { LeaseImplementation = lease });
        var (some, rest) = (nodes[..2], nodes[2..]);

        await ShopNode.PartitionAsync(some, rest);
        await leader.StopAsync();

        await Eventually.ShouldBeAsync(() => nodes.Count(node => node.IsTerminated) == 2, "one side shuts down");
        var survivors = nodes.Where(node => !node.IsTerminated).ToArray();
        (survivors.SequenceEqual(some) || survivors.SequenceEqual(rest)).ShouldBeTrue();
        await Eventually.ShouldBeAsync(() => survivors.All(node => node.Members.Length == 2), "the other side continues without it");
        foreach (var node in nodes) await node.DisposeAsync();
    }
}
