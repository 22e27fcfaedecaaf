using ActorQuorum.Stores;
using Akka.Actor;
using Akka.Cluster;
using Akka.Configuration;
using Akka.Remote;
using Akka.Remote.Transport;

namespace ActorQuorum.AkkaHosting.Tests.Discovery;

/// <summary>An actor system that forms a cluster, set up with HOCON and a store, as a program with a client does.</summary>
internal sealed class FormingSystem : IAsyncDisposable
{
    public const string Prefix = "shop-akka-members/";

    /// <summary>No key expires by itself. The tests revoke leases and move <see cref="Time"/> instead.</summary>
    public static readonly TimeSpan TimeToLive = TimeSpan.FromHours(1);

    private const string Settings = """
        akka {
          loglevel = OFF
          stdout-loglevel = OFF
          actor.provider = cluster
          extensions = ["ActorQuorum.AkkaHosting.QuorumClusterFormation, ActorQuorum.AkkaHosting"]
          remote.retry-gate-closed-for = 100ms
          remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0, applied-adapters = [trttl] }
          cluster {
            quorum-formation.time-to-live = 1h
            periodic-tasks-initial-delay = 50ms
            gossip-interval = 100ms
            leader-actions-interval = 100ms
            split-brain-resolver { stable-after = 1h, down-all-when-unstable = off }
          }
        }
        """;

    public FormingSystem(QuorumNode node, string settings = "")
    {
        Link = new(node);
        var setup = new QuorumSetup(new QuorumStore(Link)) { LockOptions = new() { Time = Time } };
        var config = ConfigurationFactory.ParseString($"{Settings}\n{settings}");
        System = (ExtendedActorSystem)ActorSystem.Create("shop", BootstrapSetup.Create().WithConfig(config).And(setup));
    }

    public ExtendedActorSystem System { get; }

    public Cluster Cluster => Cluster.Get(System);

    /// <summary>The connection to the quorum. It is down until the test calls <see cref="Connect"/>.</summary>
    public QuorumLink Link { get; }

    /// <summary>The clock of the system's leases.</summary>
    public ManualTime Time { get; } = new();

    public bool HasJoined => !Cluster.State.Members.IsEmpty;

    /// <summary>Waits until all systems are Up, and see exactly each other.</summary>
    public static Task ShouldFormOneClusterAsync(params FormingSystem[] systems) => Eventually.ShouldBeAsync(
        () => systems.All(system => system.Cluster.State.Members.Where(member => member.Status == MemberStatus.Up)
            .Select(member => member.UniqueAddress).ToHashSet().SetEquals(systems.Select(other => other.Cluster.SelfUniqueAddress))),
        $"{systems.Length} systems form one cluster");

    public static async Task<StoreEntry[]> ReadKeysAsync(QuorumNode node) =>
        [.. (await node.Store.RangeAsync(StoreRange.StartingWith(Prefix))).Entries];

    /// <summary>Removes keys, as the quorum does after their time to live.</summary>
    public static async Task ExpireAsync(QuorumNode node, IEnumerable<StoreEntry> keys)
    {
        foreach (var key in keys) await node.Leases.RevokeAsync(key.Lease);
    }

    public FormingSystem Connect()
    {
        Link.IsDown = false;
        return this;
    }

    /// <summary>Waits until the store lists this system as a member, and returns its key.</summary>
    public async Task<StoreEntry> GetKeyAsync(QuorumNode node)
    {
        StoreEntry? key = null;
        await Eventually.ShouldBeAsync(
            async () => (key = Array.Find(await ReadKeysAsync(node), key => key.Value == $"member {Cluster.SelfAddress}")) is not null,
            "the store lists the member");
        return key!;
    }

    /// <summary>Waits until the system has read the keys several times more, and checks that it is still outside any cluster.</summary>
    public async Task ShouldKeepWaitingAsync()
    {
        var queries = Link.Queries;
        await Eventually.ShouldBeAsync(() => Link.Queries >= queries + 3 || HasJoined, "the system reads the keys again");
        HasJoined.ShouldBeFalse();
    }

    /// <summary>Drops or passes all packets between two systems.</summary>
    public Task SetPartitionAsync(FormingSystem other, bool isCut) => Task.WhenAll(Throttle(other, isCut), other.Throttle(this, isCut));

    /// <summary>Ends the system like a crash, so its key remains.</summary>
    public async ValueTask DisposeAsync()
    {
        Link.IsDown = true;
        if (!System.WhenTerminated.IsCompleted) System.Abort();
        await System.WhenTerminated.InTime();
    }

    private Task<bool> Throttle(FormingSystem other, bool isCut) => ((IRemoteActorRefProvider)System.Provider).Transport.ManagementCommand(
        new SetThrottle(
            other.Cluster.SelfAddress, ThrottleTransportAdapter.Direction.Both, isCut ? Blackhole.Instance : Unthrottled.Instance));
}
