using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Files;
using ActorQuorum.KeyValues;
using ActorQuorum.Log;
using ActorQuorum.Metrics;
using ActorQuorum.Remoting;
using ActorQuorum.Roles;
using ActorQuorum.Runtime;
using ActorQuorum.Snapshots;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Startup;

/// <summary>Everything that a node's actors need in order to start, whichever host runs them.</summary>
internal sealed record NodeSetup
{
    public required ulong ClusterId { get; init; }

    public required MemberInfo Self { get; init; }

    /// <summary>The founding members, sorted by name.</summary>
    public required IReadOnlyList<MemberInfo> Members { get; init; }

    /// <summary>Whether the node is joining an existing cluster. <see cref="Members"/> then lists only the nodes to contact.</summary>
    public bool IsJoining { get; init; }

    /// <summary>
    /// Whether this node's data directory was reset. The node then connects to the founders, but does not form a new cluster.
    /// </summary>
    public bool IsReset { get; init; }

    public required ulong Incarnation { get; init; }

    public required ulong Seed { get; init; }

    /// <summary>The state recovered from disk at startup.</summary>
    public required DurableState Durable { get; init; }

    public required ILogStore Log { get; init; }

    /// <summary>Null if the node does not persist snapshots.</summary>
    public SnapshotFiles? Snapshots { get; init; }

    public SnapshotOptions Snapshot { get; init; } = new();

    /// <summary>How often the members compare their states. Null means never.</summary>
    public TimeSpan? CheckInterval { get; init; }

    /// <summary>Restarts the node with an empty state. Called by the NodeActor when the node's state is damaged.</summary>
    public Action? Repair { get; init; }

    /// <summary>Like <see cref="Repair"/>, but the new data directory gets an incarnation above the given one.</summary>
    public Action<ulong>? ReplaceDirectory { get; init; }

    public CompactionOptions Compaction { get; init; } = new();

    /// <summary>The logger for snapshots. Null means <see cref="Logger"/>.</summary>
    public ILogger? StorageLogger { get; init; }

    /// <summary>The disk space that snapshots must leave free.</summary>
    public long ReserveBytes { get; init; }

    /// <summary>Reports whether the free disk space has fallen below <c>storage.reserve</c>.</summary>
    public required Func<DiskSpace> MeasureDisk { get; init; }

    /// <summary>Returns the free space of the disk as last measured. Null if there is no disk.</summary>
    public Func<long?>? FreeBytes { get; init; }

    /// <summary>The size of the state at which the leader starts to refuse commands that need memory.</summary>
    public long QuotaBytes { get; init; } = long.MaxValue;

    public required IStateMachine Machine { get; init; }

    public required IPeers Peers { get; init; }

    public required ElectionOptions Election { get; init; }

    public required LimitOptions Limits { get; init; }

    public MemoryBudget Memory { get; init; } = MemoryBudget.Unlimited;

    public NodeTally Tally { get; init; } = new();

    public required ILogger Logger { get; init; }

    /// <summary>The logger for roles, votes and replication. Null means <see cref="Logger"/>.</summary>
    public ILogger? ElectionLogger { get; init; }

    public Action<RoleChange>? RoleChanged { get; init; }

    /// <summary>The scripts that run when leadership changes. Null if there are none.</summary>
    public RoleScripts? Roles { get; init; }

    public RaftOptions ToRaftOptions() => new()
    {
        Self = Self.Id,
        Incarnation = Incarnation,
        Members = IsJoining ? [] : [.. Members.Select(member => member.Id).Order()],
        IsJoining = IsJoining || IsReset,
        Contact = ToContact(Self),
        Contacts = IsJoining ? [] : [.. Members.Select(member => new Newcomer(member.Id, ToContact(member)))],
        Heartbeat = Election.Heartbeat,
        ElectionTimeout = Election.Timeout,
        Seed = Seed,
        AppendSizeBytes = Limits.AppendSizeBytes,
        AppendWindow = Limits.AppendWindow,
        CatchUpRateBytes = Limits.CatchUpRateBytes,
        ApplyWindow = Limits.ApplyWindow,
        TrailingEntries = Snapshot.TrailingEntries,
        TrailingSizeBytes = Snapshot.TrailingSizeBytes,
        HeldEntries = Snapshot.HeldEntries,
        HeldSizeBytes = Snapshot.HeldSizeBytes,

        // Twice the total size of the requests that can be pending. The limit is reached only if abandoned requests pile up in the log.
        UncommittedSizeBytes = 2 * Limits.PendingSizeBytes * Members.Count,
    };

    private static MemberContact ToContact(MemberInfo member)
    {
        var contact = new MemberContact(member.Name, member.PeerAddress, member.ClientAddress);
        return contact.IsWithinBounds ? contact : MemberContact.Unknown;
    }
}
