using ActorQuorum.Local;
using Akka.Configuration;

namespace ActorQuorum.Configuration;

/// <summary>Where a node stores its log.</summary>
public enum StorageKind
{
    /// <summary>A write-ahead log in the data directory.</summary>
    Disk,

    /// <summary>Only in memory. After a restart, the node has a new incarnation and cannot vote until it has caught up.</summary>
    Memory,
}

/// <summary>A founding member of the cluster, from the configuration.</summary>
/// <param name="Name">The member's name, unique in the cluster.</param>
/// <param name="Peer">The host:port that other members connect to.</param>
/// <param name="Client">The host:port that clients connect to.</param>
public sealed record MemberOptions(string Name, string Peer, string Client);

/// <summary>All settings of one node. <c>reference.conf</c> explains each default.</summary>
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

    /// <summary>The founding members (<c>cluster.members</c>), sorted by name.</summary>
    public required IReadOnlyList<MemberOptions> Members { get; init; }

    /// <summary>
    /// The cluster to join. Null for a founding member, and for a node that has already joined, whose data directory records the cluster.
    /// </summary>
    public ClusterJoin? Join { get; init; }

    /// <summary>
    /// Whether the node accepts peer connections without TLS on non-loopback addresses (<c>peers.insecure</c>). Anyone who can reach
    /// the port can then act as a member.
    /// </summary>
    public bool HasInsecurePeers { get; init; }

    /// <summary>The election settings (<c>election</c>).</summary>
    public ElectionOptions Election { get; init; } = new();

    /// <summary>How the nodes of a constant election find each other (<c>discovery</c>).</summary>
    public DiscoveryOptions Discovery { get; init; } = new();

    /// <summary>Memory limits, message limits and timeouts (<c>limits</c>).</summary>
    public LimitOptions Limits { get; init; } = new();

    /// <summary>The write-ahead log (<c>storage</c>).</summary>
    public StorageOptions Log { get; init; } = new();

    /// <summary>Snapshots (<c>snapshot</c>).</summary>
    public SnapshotOptions Snapshot { get; init; } = new();

    /// <summary>When old revisions are compacted automatically (<c>compaction</c>).</summary>
    public CompactionOptions Compaction { get; init; } = new();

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

    /// <summary>Logging for the <c>aq</c> command (<c>logging</c>). Other programs pass their own logger factory.</summary>
    internal LoggingOptions Logging { get; init; } = new();

    /// <summary>Problems in the configuration file that the node logs when it starts.</summary>
    internal IReadOnlyList<string> Warnings { get; init; } = [];

    /// <summary>
    /// Returns the settings of a single-node cluster for development and tests. The node opens no ports.
    /// <see cref="QuorumNode.StartLocalAsync"/> uses the same settings.
    /// </summary>
    /// <param name="dataDirectory">The directory for the data, or null to store everything in memory.</param>
    /// <returns>The settings.</returns>
    public static NodeOptions Local(string? dataDirectory = null) => LocalNodes.Options(1, dataDirectory)[0];
}

/// <summary>Settings for leader election.</summary>
public sealed record ElectionOptions
{
    /// <summary>The election protocol (<c>election.protocol</c>).</summary>
    public ElectionProtocol Protocol { get; init; } = ElectionProtocol.Raft;

    /// <summary>The leader's heartbeat interval (<c>election.heartbeat</c>).</summary>
    public TimeSpan Heartbeat { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// The minimum election timeout (<c>election.timeout</c>). The actual timeout is randomized, up to twice this value.
    /// </summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromMilliseconds(300);

    /// <summary>The settings of the constant election (<c>election.constant</c>).</summary>
    public VotingElectionOptions Constant { get; init; } = new();
}

/// <summary>The settings of the write-ahead log.</summary>
public sealed record StorageOptions
{
    /// <summary>The size at which the log starts a new segment (<c>storage.segment-size</c>).</summary>
    public long SegmentSizeBytes { get; init; } = 64L << 20;

    /// <summary>Writes are refused while the free disk space is below this value (<c>storage.reserve</c>).</summary>
    public long ReserveBytes { get; init; } = 64L << 20;

    /// <summary>
    /// The memory that the key-value store can use before puts are refused (<c>storage.quota</c>). Null means a quarter of the memory
    /// available to the process.
    /// </summary>
    public long? QuotaBytes { get; init; }

    /// <summary>How often the members compare and repair their states (<c>storage.check-interval</c>). Null disables the check.</summary>
    public TimeSpan? CheckInterval { get; init; } = TimeSpan.FromHours(1);

    /// <summary>
    /// A quarter of the memory available to the process, which the GC derives from physical memory and any container or heap limit.
    /// The rest is for the log, for requests, and for a second copy of the state while a snapshot is installed.
    /// </summary>
    internal static long DefaultQuotaBytes => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 4;
}

/// <summary>Resource limits. A request that exceeds a limit is rejected with an error.</summary>
public sealed record LimitOptions
{
    /// <summary>The maximum size of a command (<c>limits.request-size</c>). The default, 1.5 MiB, matches etcd's.</summary>
    public int RequestSizeBytes { get; init; } = 3 << 19;

    /// <summary>The maximum size of a message between members (<c>limits.frame-size</c>).</summary>
    public int FrameSizeBytes { get; init; } = 8 << 20;

    /// <summary>The maximum number of pending client requests per node (<c>limits.pending-requests</c>).</summary>
    public int PendingRequests { get; init; } = 8192;

    /// <summary>The maximum total size of pending client requests per node (<c>limits.pending-size</c>).</summary>
    public long PendingSizeBytes { get; init; } = 64L << 20;

    /// <summary>
    /// The maximum total size of in-flight client requests and responses (<c>limits.client-memory</c>).
    /// </summary>
    public long ClientMemoryBytes { get; init; } = 1L << 30;

    /// <summary>The timeout for a client request (<c>limits.request-timeout</c>).</summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(7);

    /// <summary>The maximum total size of the entries in one AppendEntries (<c>limits.append-size</c>).</summary>
    public int AppendSizeBytes { get; init; } = 1 << 20;

    /// <summary>The maximum number of unacknowledged AppendEntries per follower (<c>limits.append-window</c>).</summary>
    public int AppendWindow { get; init; } = 64;

    /// <summary>
    /// The maximum number of log bytes per second sent to lagging members (<c>limits.catch-up-rate</c>). The limit does not apply
    /// while such a member is needed to commit entries.
    /// </summary>
    public long CatchUpRateBytes { get; init; } = 8L << 20;

    /// <summary>The maximum number of committed entries queued for the state machine (<c>limits.apply-window</c>).</summary>
    public int ApplyWindow { get; init; } = 8192;

    /// <summary>The maximum number of messages that an actor handles in one turn (<c>limits.turn</c>).</summary>
    public int TurnMessages { get; init; } = 1024;

    /// <summary>The maximum number of queued messages per member, in each direction (<c>limits.peer-queue</c>).</summary>
    public int PeerQueue { get; init; } = 4096;
}
