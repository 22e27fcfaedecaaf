using Akka.Cluster.Hosting;
using Akka.Cluster.Hosting.SBR;
using Akka.Coordination;
using Akka.Hosting;

namespace ActorQuorum.AkkaHosting.Tests.Harness;

/// <summary>An Akka.Cluster whose split-brain resolver uses the quorum's lease.</summary>
internal sealed class ResolverCluster(Action<AkkaConfigurationBuilder> configure) : IAsyncDisposable
{
    /// <summary>The resolvers never act, so the test requests their leases in an order that it chooses.</summary>
    public const string IdleResolvers = "akka.cluster.split-brain-resolver.stable-after = 1h";

    private static readonly QuorumLeaseOptions s_lease = new() { OperationTimeout = Eventually.Deadline };

    private readonly List<ShopNode> _nodes = [];
    private readonly Dictionary<ShopNode, Lease> _leases = [];

    public ShopNode this[int index] => _nodes[index];

    public static async Task<ResolverCluster> StartAsync(
        IReadOnlyList<QuorumNode> quorum, string settings, Action<AkkaConfigurationBuilder>? configure = null)
    {
        var cluster = new ResolverCluster(akka =>
        {
            akka.AddHocon($"akka.cluster.split-brain-resolver.down-all-when-unstable = off\n{settings}", HoconAddMode.Prepend)
                .WithQuorumLease(s_lease);
            configure?.Invoke(akka);
        });
        foreach (var node in await ShopNode.StartAsync(quorum, cluster.Configure, UseLease)) cluster.Add(node);
        return cluster;
    }

    /// <summary>Starts a node that has not joined yet.</summary>
    public async Task<ShopNode> StartNodeAsync(QuorumNode quorum) => Add(await ShopNode.StartAsync(quorum, Configure, UseLease));

    /// <summary>Returns the lease object that the node's resolver uses.</summary>
    public Lease GetLease(ShopNode node) => _leases[node];

    /// <summary>Cuts all links between the sides, and waits until every node has noticed.</summary>
    public static async Task SplitAsync(params ShopNode[][] sides)
    {
        for (var i = 1; i < sides.Length; i++) await ShopNode.PartitionAsync(sides[i], [.. sides[..i].SelectMany(side => side)]);
        await Eventually.ShouldBeAsync(
            () => sides.All(side => side.All(node => sides.Where(other => other != side).SelectMany(other => other).All(node.CannotReach))),
            "every node notices the partition");
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var node in _nodes) await node.DisposeAsync();
    }

    private static void UseLease(ClusterOptions options) =>
        options.SplitBrainResolver = new LeaseMajorityOption { LeaseImplementation = s_lease };

    private void Configure(AkkaConfigurationBuilder akka) => configure(akka);

    private ShopNode Add(ShopNode node)
    {
        _leases[node] = node.GetLease("shop-akka-sbr");
        _nodes.Add(node);
        return node;
    }
}
