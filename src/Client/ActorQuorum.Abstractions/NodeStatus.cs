using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum;

/// <summary>A node's point-in-time view of itself and its cluster.</summary>
public sealed record NodeStatus
{
    /// <summary>The ID of the cluster.</summary>
    public required ulong ClusterId { get; init; }

    /// <summary>This node.</summary>
    public required MemberInfo Self { get; init; }

    /// <summary>All members including this node, sorted by name.</summary>
    public required IReadOnlyList<MemberInfo> Members { get; init; }

    /// <summary>The current role of this node.</summary>
    public Role Role { get; init; }

    /// <summary>The latest term that this node has seen.</summary>
    public long Term { get; init; }

    /// <summary>The leader of that term, or <see cref="MemberId.None"/>.</summary>
    public MemberId Leader { get; init; }

    /// <summary>The index of the last entry in the log.</summary>
    public long LastIndex { get; init; }

    /// <summary>The highest index known to be committed.</summary>
    public long CommitIndex { get; init; }

    /// <summary>The highest index applied to the state machine.</summary>
    public long AppliedIndex { get; init; }

    /// <summary>The state machine's revision.</summary>
    public long Revision { get; init; }

    /// <summary>The size of the log in bytes, on disk or in memory.</summary>
    public long LogSizeBytes { get; init; }

    /// <summary>
    /// The size in bytes of the data that counts toward <see cref="StateQuotaBytes"/>. Keys in index files (the on-disk part of the key
    /// index) count only if a quota is configured.
    /// </summary>
    public long StateSizeBytes { get; init; }

    /// <summary>The <see cref="StateSizeBytes"/> at which the key-value store rejects puts.</summary>
    public long StateQuotaBytes { get; init; }

    /// <summary>The size of the whole key-value store in bytes: all keys and values, including old versions.</summary>
    public long StoreSizeBytes { get; init; }

    /// <summary>The <see cref="StoreSizeBytes"/> at which the key-value store rejects puts. Null if the disk is the limit.</summary>
    public long? DiskQuotaBytes { get; init; }

    /// <summary>The size in bytes of the files that hold large values, including space that has not been reclaimed yet.</summary>
    public long ValueFilesSizeBytes { get; init; }

    /// <summary>Whether this node can vote and counts toward a quorum.</summary>
    /// <remarks>A node with a new data directory cannot vote until the other members have accepted it.</remarks>
    public bool CanVote { get; init; }

    /// <summary>
    /// The cluster's feature level (the version of the commands and file formats that all members understand), as far as this node has
    /// applied the log.
    /// </summary>
    /// <remarks>The level rises when all members run a release that supports a higher one. It never falls.</remarks>
    public int FeatureLevel { get; init; }

    /// <summary>The current problems of this node, followed by those that the connected members have reported.</summary>
    /// <remarks>A node that replays its log has the problem <c>starting</c>, whose description gives the progress.</remarks>
    public IReadOnlyList<MemberProblem> Problems { get; init; } = [];

    internal MemberHealthIssue HealthIssue { get; init; }

    /// <summary>Whether the node has no leader, or is an unhealthy follower. In both cases its watches fall behind.</summary>
    internal bool IsCutOff => Leader.IsNone || (HealthIssue != MemberHealthIssue.None && Leader != Self.Id);

    /// <summary>The number of additional voters that can fail before the cluster loses its quorum.</summary>
    internal int SpareVoters { get; init; }

    /// <summary>
    /// The node that produced this status. If an application wraps a node in its own <see cref="IQuorumNode"/>, the library uses this
    /// property to find the real node, which it needs for watches.
    /// </summary>
    internal object? Origin { get; init; }
}
