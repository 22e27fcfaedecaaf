using System.Net.Sockets;
using ActorQuorum.Actors;
using ActorQuorum.Core.Voting.Members;
using ActorQuorum.Hosting;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Remoting;
using ActorQuorum.Voting.Actors;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Voting;

/// <summary>
/// The environment for the actors of a node in the constant election: an actor system, a disk thread, and the connections to other nodes.
/// </summary>
internal sealed class VotingEnvironment : IAsyncDisposable
{
    private readonly ActorSystem _system;
    private readonly RemotePeers _peers;
    private readonly List<DiskThread> _disks = [];
    private bool _isOpen;

    private VotingEnvironment(ActorSystem system, PeerOptions peers, TimeProvider time, ILogger logger)
    {
        _system = system;
        _peers = new(system, peers, logger);
        Actors = new(system, time, Lifetime, StartDisk) { GetDispatcher = NodeDispatchers.GetPath };
    }

    /// <summary>Completes on shutdown or on the first failure.</summary>
    public NodeLifetime Lifetime { get; } = new();

    public NodeContext Actors { get; }

    public IPeers Peers => _peers;

    /// <summary>
    /// Creates the actor system, which takes ownership of the listening socket. Messages from other nodes are rejected until
    /// <see cref="Open"/> is called.
    /// </summary>
    public static async Task<VotingEnvironment> StartAsync(
        VotingNodeOptions options, VotingMember self, Socket listener, TimeProvider time, ILoggerFactory loggers,
        CancellationToken cancellationToken)
    {
        // Akka blocks while it starts.
        var system = await Task.Run(() => NodeSystem.Create(new()
        {
            Address = new(self.Host, self.Port),
            ListeningSocket = listener,
            IsInsecure = options.HasInsecurePeers,
            Runtime = options.Runtime,
            Limits = new() { FrameSizeBytes = VotingPeers.FrameSizeBytes },
            Akka = options.Akka,
            Loggers = loggers,
        }), cancellationToken).ConfigureAwait(false);
        var peers = VotingPeers.CreateOptions(VotingStartup.GetClusterId(options.ClusterName), self, time);
        return new(system, peers, time, loggers.CreateLogger("ActorQuorum.Transport"));
    }

    /// <summary>Starts accepting messages from other nodes.</summary>
    public void Open(VotingActors actors)
    {
        _peers.Start(actors.Election);
        _isOpen = true;
    }

    /// <summary>Flushes queued messages to the other nodes, then stops the actor system and the disk threads.</summary>
    public async ValueTask DisposeAsync()
    {
        Lifetime.End();
        if (_isOpen) _peers.Stop();
        await _system.Terminate().ConfigureAwait(false);
        foreach (var disk in _disks) disk.Dispose();
    }

    private DiskThread StartDisk(string name)
    {
        var disk = new DiskThread(Lifetime, name);
        _disks.Add(disk);
        return disk;
    }
}
