using ActorQuorum.Configuration;
using ActorQuorum.Platform;
using Akka.Configuration;

namespace ActorQuorum.Voting;

/// <summary>
/// The settings of a <see cref="VotingNode"/>, a node in the broadcast election. <c>reference.conf</c> explains each default.
/// </summary>
public sealed record VotingNodeOptions
{
    /// <summary>
    /// The name of the node (<c>node.name</c>). It must be at most 300 characters long and unique among the running nodes.
    /// If null, the machine name and port are used.
    /// </summary>
    public string? Name { get; init; }

    /// <summary>The name of the cluster (<c>cluster.id</c>). Nodes of different clusters ignore each other.</summary>
    public string ClusterName { get; init; } = "quorum";

    /// <summary>The IP address or host name to listen on; 0.0.0.0 for all addresses.</summary>
    public string ListenAddress { get; init; } = "0.0.0.0";

    /// <summary>The TCP port to listen on; 0 lets the system choose.</summary>
    public int Port { get; init; } = 8080;

    /// <summary>Whether the node logs a warning and uses the next free port if <see cref="Port"/> is in use.</summary>
    public bool TakesNextFreePort { get; init; } = true;

    /// <summary>
    /// The address at which other nodes can reach this node (<c>discovery.advertise</c>). If null, the listen address is used.
    /// If the listen address is a wildcard, the node uses the address of the interface that routes to <see cref="BroadcastAddress"/>.
    /// </summary>
    public string? AdvertisedAddress { get; init; }

    /// <summary>The IPv4 address to broadcast to (<c>discovery.address</c>).</summary>
    public string BroadcastAddress { get; init; } = "255.255.255.255";

    /// <summary>The UDP port for broadcasts. It must be the same on all nodes (<c>discovery.port</c>).</summary>
    public int BroadcastPort { get; init; } = 5595;

    /// <summary>The initial interval between announcements, which doubles after each one (<c>discovery.first-pause</c>).</summary>
    public TimeSpan FirstPause { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// The maximum interval between announcements (<c>discovery.longest-pause</c>). A node that has a peer always uses this interval.
    /// </summary>
    public TimeSpan MaxPause { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The directory that stores the epoch, the master's fencing token; null to keep the epoch only in memory (<c>node.data-dir</c>).
    /// Epochs start from the clock, so they need the directory only to keep rising when all nodes restart with their clocks set back.
    /// </summary>
    public string? DataDirectory { get; init; }

    /// <summary>The settings of the election (<c>election.constant</c>).</summary>
    public VotingElectionOptions Election { get; init; } = new();

    /// <summary>The scripts that run when the node becomes master or stops being master (<c>roles</c>).</summary>
    public RoleOptions Roles { get; init; } = new();

    /// <summary>How the node's actors are scheduled (<c>runtime</c>).</summary>
    public NodeRuntime Runtime { get; init; } = NodeRuntime.Loop;

    /// <summary>
    /// Whether to accept peers from other machines without TLS (<c>peers.insecure</c>). Anyone who can reach the port can then join.
    /// </summary>
    public bool HasInsecurePeers { get; init; }

    /// <summary>Whether messages on an open connection skip Akka.Remote's endpoint actors (<c>peers.lanes</c>).</summary>
    public bool HasPeerLanes { get; init; } = true;

    /// <summary>Additional Akka.NET settings, such as TLS (the <c>akka</c> section), or null.</summary>
    public Config? Akka { get; init; }

    /// <summary>Converts the settings from a configuration file that has <c>election.protocol = constant</c>.</summary>
    /// <param name="options">The settings from the file.</param>
    /// <returns>The equivalent settings, with <see cref="TakesNextFreePort"/> set to false.</returns>
    public static VotingNodeOptions From(NodeOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        var listen = HostAndPort.Parse(options.Discovery.Listen);
        return new()
        {
            Name = options.Name,
            ClusterName = options.ClusterName,
            ListenAddress = listen.Host,
            Port = listen.Port,
            TakesNextFreePort = false,
            AdvertisedAddress = options.Discovery.Advertise,
            BroadcastAddress = options.Discovery.Address,
            BroadcastPort = options.Discovery.Port,
            FirstPause = options.Discovery.FirstPause,
            MaxPause = options.Discovery.MaxPause,
            DataDirectory = options.Storage == StorageKind.Disk ? options.DataDirectory : null,
            Election = options.Election.Constant,
            Roles = options.Roles,
            Runtime = options.Runtime,
            HasInsecurePeers = options.HasInsecurePeers,
            HasPeerLanes = options.HasPeerLanes,
            Akka = options.Akka,
        };
    }
}
