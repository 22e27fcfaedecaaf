using System.Collections.ObjectModel;
using Akka.Configuration;

namespace ActorQuorum.Configuration;

/// <summary>
/// All settings of one node. Create them in code, or load them with <see cref="NodeOptionsReader"/>. Each property names its configuration
/// key, and <c>reference.conf</c> explains the defaults.
/// </summary>
public sealed record NodeOptions
{
    /// <summary>The name of this node, one of the members (<c>node.name</c>).</summary>
    public required string Name { get; init; }

    /// <summary>The data directory (<c>node.data-dir</c>). Not used with <see cref="StorageKind.Memory"/>.</summary>
    public required string DataDirectory { get; init; }

    /// <summary>Where the log is stored (<c>storage.kind</c>).</summary>
    public StorageKind Storage { get; init; } = StorageKind.Disk;

    /// <summary>The cluster's name (<c>cluster.id</c>).</summary>
    public required string ClusterName { get; init; }

    /// <summary>The initial members, which bootstrap the cluster (<c>cluster.members</c>), sorted by name.</summary>
    public required IReadOnlyList<MemberContact> Members { get; init; }

    /// <summary>
    /// The cluster to join, or null for an initial member. A node that has already joined does not need this setting, because its data
    /// directory records the cluster.
    /// </summary>
    public ClusterJoin? Join { get; init; }

    /// <summary>
    /// The client addresses of running members (<c>cluster.join</c>). At its first start, the node asks them for the value of
    /// <see cref="Join"/>. Add the node to the cluster first.
    /// </summary>
    public IReadOnlyList<string> JoinAddresses { get; init; } = [];

    /// <summary>
    /// Whether the node accepts peer connections without TLS on non-loopback addresses (<c>peers.insecure</c>). Anyone who can reach
    /// the port can then act as a member.
    /// </summary>
    public bool HasInsecurePeers { get; init; }

    /// <summary>
    /// Whether messages between members may use a "lane": a fast path that writes to an open connection directly, bypassing Akka.Remote's
    /// endpoint actors (<c>peers.lanes</c>).
    /// </summary>
    public bool HasPeerLanes { get; init; } = true;

    /// <summary>
    /// The host:port on which the node listens for other members (<c>peers.listen</c>). If it is null, the node listens on its peer
    /// address, which is always the one that the others dial.
    /// </summary>
    public string? PeerListenAddress { get; init; }

    /// <summary>The addresses (host:port) to dial instead of the stored ones, by the name of the member (<c>peers.dial</c>).</summary>
    public IReadOnlyDictionary<string, string> PeerDialAddresses { get; init; } = ReadOnlyDictionary<string, string>.Empty;

    /// <summary>The election settings (<c>election</c>).</summary>
    public ElectionOptions Election { get; init; } = new();

    /// <summary>
    /// How nodes find each other if they use the broadcast election, an alternative to Raft without a member list or a log
    /// (<c>discovery</c>).
    /// </summary>
    public DiscoveryOptions Discovery { get; init; } = new();

    /// <summary>Memory limits, message limits and timeouts (<c>limits</c>).</summary>
    public LimitOptions Limits { get; init; } = new();

    /// <summary>The write-ahead log and the store's quotas and caches (<c>storage</c>).</summary>
    public StorageOptions Log { get; init; } = new();

    /// <summary>Snapshots (<c>snapshot</c>).</summary>
    public SnapshotOptions Snapshot { get; init; } = new();

    /// <summary>The most memory for log entries. A node without a disk must keep all of them there.</summary>
    internal long LogMemoryBytes => Storage == StorageKind.Disk ? Log.LogMemoryBytes : long.MaxValue;

    /// <summary>When old revisions are compacted automatically (<c>compaction</c>).</summary>
    public CompactionOptions Compaction { get; init; } = new();

    /// <summary>Automatic backups (<c>backup</c>).</summary>
    public BackupOptions Backup { get; init; } = new();

    /// <summary>How the node's actors are scheduled (<c>runtime</c>).</summary>
    public NodeRuntime Runtime { get; init; } = NodeRuntime.Loop;

    /// <summary>
    /// Settings for the node's actor system, from the top-level <c>akka</c> section (docs/reference/configuration.md).
    /// </summary>
    public Config Akka { get; init; } = Config.Empty;

    /// <summary>Where metrics are sent (<c>metrics</c>).</summary>
    public MetricsOptions Metrics { get; init; } = new();

    /// <summary>The client-facing server (<c>server</c>).</summary>
    public ServerOptions Server { get; init; } = new();

    /// <summary>Scripts that run when the node's role changes (<c>roles</c>).</summary>
    public RoleOptions Roles { get; init; } = new();

    /// <summary>Logging for the <c>aq</c> command (<c>logging</c>). Other applications pass their own logger factory.</summary>
    internal LoggingOptions Logging { get; init; } = new();

    /// <summary>
    /// Whether the node announces its own client address through the log, because the other members' settings may not list that address.
    /// </summary>
    internal bool ReportsClientAddress { get; init; }

    /// <summary>
    /// The cluster and member IDs that the data directory has recorded, if they must be used instead of those that an initial member would
    /// compute from its settings. Otherwise null.
    /// </summary>
    internal ClusterJoin? KeptIdentity { get; init; }

    /// <summary>Problems in the configuration that the node logs when it starts.</summary>
    internal IReadOnlyList<string> Warnings { get; init; } = [];

    /// <summary>
    /// Returns the settings of a single-node cluster for development and tests. The node opens no ports.
    /// <see cref="QuorumNode.StartLocalAsync"/> uses the same settings.
    /// </summary>
    /// <param name="dataDirectory">The directory for the data, or null to store everything in memory.</param>
    /// <returns>The settings.</returns>
    public static NodeOptions Local(string? dataDirectory = null) => LocalNodes.Options(1, dataDirectory)[0];
}
