using System.Collections.Concurrent;
using ActorQuorum.Actors.Processors;
using ActorQuorum.Actors.Shared;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.Durability.Wal;
using ActorQuorum.Hosting;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Node.Instances;

/// <summary>
/// The runtime in which a node's actors run in production, as opposed to the simulator: a private actor system, disk threads, and the
/// connections to the other members. Both Raft nodes and the nodes of the broadcast election (<c>aq vote</c>) use it.
/// </summary>
internal sealed class ProductionEnvironment : IInstanceEnvironment
{
    private readonly ConcurrentBag<DiskThread> _disks = [];
    private readonly RemotePeers _peers;
    private readonly ActorSystem _system;
    private ReplicaView? _view;
    private bool _isOpen;

    /// <summary>Takes ownership of the actor system. Messages from peers are rejected until <see cref="Open"/>.</summary>
    public ProductionEnvironment(ActorSystem system, PeerOptions peers, TimeProvider time, ILoggerFactory loggers)
    {
        _system = system;
        peers = peers with
        {
            AcceptsUnknownPeers = peers.AcceptsUnknownPeers ?? (() => _view?.MayNotKnowItsLeader == true),
            GetAnnouncement = () => _view?.Announcement,
            GetLeader = () => _view?.Core.Leader ?? MemberId.None,
        };
        _peers = new(system, peers, loggers.CreateLogger("ActorQuorum.Transport"));
        Actors = new(system, time, Lifetime, StartDisk) { GetDispatcher = AkkaSettings.GetDispatcher };
    }

    public ActorLifetime Lifetime { get; } = new();

    public ActorHost Actors { get; }

    /// <summary>Replaces the disk threads. Set it before the actors start.</summary>
    public Func<IDiskThread>? DiskThreadFactory { get; set; }

    /// <inheritdoc cref="QuorumBuilder.DecorateThread"/>
    public Func<string, IDiskThread, IDiskThread>? DecorateThread { get; set; }

    public IPeers Peers => _peers;

    public static NodeSystemOptions CreateSystemOptions(NodeOptions options, ClusterIdentity identity, ILoggerFactory loggers)
    {
        var self = identity.Self;
        var listen = options.PeerListenAddress ?? (HostAndPort.IsWildcard(self.PeerAddress) ? self.PeerAddress : null);
        return new()
        {
            Address = HostAndPort.Parse(new AdvertisedAddresses(self, identity.Members).Of(self).PeerAddress),
            Listen = listen is null ? null : HostAndPort.Parse(listen),
            IsInsecure = options.HasInsecurePeers,
            HasLanes = options.HasPeerLanes,
            Runtime = options.Runtime,
            Limits = options.Limits,
            Akka = options.Akka,
            Loggers = loggers,
        };
    }

    /// <summary>Creates the actor system of a Raft node, and listens for peers.</summary>
    /// <exception cref="IOException">The peer port is in use.</exception>
    public static async Task<ProductionEnvironment> StartAsync(
        NodeLifetimeServices services, ClusterIdentity identity, LiveStorage storage, Func<int> getClusterLevel,
        Func<LogPosition> getLastAuthPosition, Action<LogPosition> onLeaderAuthPosition, CancellationToken cancellationToken)
    {
        var options = services.Options;
        var (addresses, stored) = (new AdvertisedAddresses(identity.Self, identity.Members), storage.Durable.LatestMembership());
        var systemOptions = CreateSystemOptions(options, identity, services.Loggers);
        var address = systemOptions.Address;
        var members = identity.Members.Select(member => stored.Find(member.Id) is { } known ? addresses.Of(known) : addresses.Of(member));
        var system = await NodeSystem.CreateAsync(systemOptions, cancellationToken).ConfigureAwait(false);
        return new(system, new()
        {
            ClusterId = storage.ClusterId,
            Self = identity.Self.Id,
            Incarnation = storage.Incarnation,
            Contact = new(identity.Self.Name, address.Host, address.Port, BirthMs: 0),
            Peers = members.Where(member => member.Id != identity.Self.Id && member.PeerAddress.Length > 0)
                .ToDictionary(member => member.Id, member => new PeerAddress(member.Name, member.PeerAddress)),
            DialAddresses = options.PeerDialAddresses,
            GetClusterLevel = getClusterLevel,
            GetLastAuthPosition = getLastAuthPosition,
            OnLeaderAuthPosition = onLeaderAuthPosition,
            TakesBackups = options.Backup.Directory is not null,
            UnknownPeerLimit = Membership.MaxMembers,
            FrameSizeBytes = options.Limits.FrameSizeBytes,
            Time = services.Time,
        }, services.Time, services.Loggers);
    }

    /// <summary>Starts accepting messages from the other members.</summary>
    /// <param name="listener">The actor that is notified when a connection opens or closes.</param>
    /// <param name="view">The Raft node's published status, which determines whether unknown senders are accepted.</param>
    public void Open(IActorRef listener, ReplicaView? view = null)
    {
        _view = view;
        _peers.Start(listener);
        _isOpen = true;
    }

    public void Disconnect()
    {
        if (_isOpen) _peers.Stop();
        _isOpen = false;
    }

    public async ValueTask DisposeAsync()
    {
        Lifetime.End();
        Disconnect();
        await _system.Terminate().ConfigureAwait(false);
        while (_disks.TryTake(out var disk)) disk.Dispose();
    }

    private IDiskThread StartDisk(string name)
    {
        if (DiskThreadFactory is { } start) return start();

        // A user's handler must not keep the node from stopping.
        var maxStopTime = name == HandlerThread.Name ? TimeSpan.FromSeconds(1) : Timeout.InfiniteTimeSpan;
        var disk = new DiskThread(Lifetime, name) { MaxStopTime = maxStopTime };
        _disks.Add(disk);
        return DecorateThread?.Invoke(name, disk) ?? disk;
    }
}
