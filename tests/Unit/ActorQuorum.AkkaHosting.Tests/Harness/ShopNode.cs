using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Hosting;
using Akka.Coordination;
using Akka.Hosting;
using Akka.Remote;
using Akka.Remote.Hosting;
using Akka.Remote.Transport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ActorQuorum.AkkaHosting.Tests.Harness;

/// <summary>A node of an Akka.Cluster on loopback, in its own host.</summary>
internal sealed class ShopNode : IAsyncDisposable
{
    // Most intervals are a tenth of Akka.Cluster's defaults. The heartbeat pause stays long, because a busy machine delays heartbeats.
    // The throttle adapter (trttl) lets tests cut connections.
    private const string Settings = """
        akka {
          loglevel = OFF
          stdout-loglevel = OFF
          remote.dot-netty.tcp.applied-adapters = [trttl]
          cluster {
            periodic-tasks-initial-delay = 50ms
            gossip-interval = 100ms
            leader-actions-interval = 100ms
            unreachable-nodes-reaper-interval = 100ms
            failure-detector { heartbeat-interval = 100ms, acceptable-heartbeat-pause = 4s, expected-response-after = 100ms }
            split-brain-resolver { stable-after = 1s, lease-majority.acquire-lease-delay-for-minority = 500ms }
            sharding { distributed-data.durable.keys = [], coordinator-failure-backoff = 100ms, retry-interval = 200ms }
            singleton { hand-over-retry-interval = 200ms }
          }
        }
        """;

    private readonly IHost _host;

    private ShopNode(IHost host) => (_host, System) = (host, host.Services.GetRequiredService<ActorSystem>());

    public ActorSystem System { get; }

    public Cluster Cluster => Cluster.Get(System);

    public IServiceProvider Services => _host.Services;

    public bool IsTerminated => System.WhenTerminated.IsCompleted;

    public static async Task<ShopNode[]> StartAsync(
        IReadOnlyList<QuorumNode> quorum, Action<AkkaConfigurationBuilder> configure, Action<ClusterOptions>? cluster = null)
    {
        var nodes = await Task.WhenAll(quorum.Select(node => StartAsync(node, configure, cluster)));
        foreach (var node in nodes)
        {
            // Join one at a time, so that the first node is the oldest and runs the singletons.
            await node.Cluster.JoinAsync(nodes[0].Cluster.SelfAddress).InTime();
        }

        await Eventually.ShouldBeAsync(() => nodes.All(node => node.Members.Length == nodes.Length), "all nodes are up");
        return nodes;
    }

    public Address[] Members =>
        [.. Cluster.State.Members.Where(member => member.Status == MemberStatus.Up).Select(member => member.Address)];

    /// <summary>Returns the lease object that Akka.Cluster uses under this name.</summary>
    public Lease GetLease(string name) => LeaseProvider.Get(System)
        .GetLease(name, new QuorumLeaseOptions().ConfigPath, $"shop@{Cluster.SelfAddress.Host}:{Cluster.SelfAddress.Port}");

    public bool CannotReach(ShopNode other) =>
        Cluster.State.Unreachable.Any(member => member.UniqueAddress == other.Cluster.SelfUniqueAddress);

    /// <summary>Drops all packets between two groups of nodes.</summary>
    public static Task PartitionAsync(IReadOnlyList<ShopNode> some, IReadOnlyList<ShopNode> others) => Task.WhenAll(
        some.SelectMany(one => others.SelectMany(other => new[] { one.DropAsync(other), other.DropAsync(one) })));

    public async ValueTask DisposeAsync()
    {
        // Abort, because leaving the cluster gracefully takes seconds.
        if (!IsTerminated) ((ExtendedActorSystem)System).Abort();
        await System.WhenTerminated.InTime();
        _host.Dispose();
    }

    public static async Task<ShopNode> StartAsync(
        QuorumNode quorum, Action<AkkaConfigurationBuilder> configure, Action<ClusterOptions>? cluster)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        var options = new ClusterOptions();
        cluster?.Invoke(options);
        builder.Services.AddAkka("shop", akka =>
        {
            akka.AddHocon(Settings, HoconAddMode.Prepend).WithRemoting("127.0.0.1", 0).WithClustering(options).WithQuorum(quorum);
            configure(akka);
        });
        var host = builder.Build();
        await host.StartAsync().InTime();
        return new(host);
    }

    private Task<bool> DropAsync(ShopNode other) =>
        ((IRemoteActorRefProvider)((ExtendedActorSystem)System).Provider).Transport.ManagementCommand(
            new SetThrottle(other.Cluster.SelfAddress, ThrottleTransportAdapter.Direction.Both, Blackhole.Instance));
}
