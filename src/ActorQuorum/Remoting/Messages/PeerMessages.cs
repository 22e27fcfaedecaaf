using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Voting;
using ActorQuorum.Platform;

namespace ActorQuorum.Remoting.Messages;

/// <summary>
/// The base type of all messages between nodes, which <c>MessageEncoding</c> serializes. The messages for snapshot transfer and for
/// repair are in SnapshotMessages.cs and ValueMessages.cs.
/// </summary>
internal abstract record PeerMessage;

/// <summary>Wraps a message of the Raft protocol.</summary>
internal sealed record Consensus(RaftMessage Message) : PeerMessage;

/// <summary>Wraps a message of the broadcast election (<c>aq vote</c>).</summary>
internal sealed record Ballot(VotingMessage Message) : PeerMessage;

/// <summary>
/// The kind of a client request: a write, a read, a membership change, or a lease request. The numbers are part of the wire format.
/// </summary>
internal enum RequestKind
{
    Command = 0,

    Query = 1,

    Change = 2,

    /// <summary>A keep-alive, or a query for a lease's remaining TTL. The leader serves it without a log entry.</summary>
    Lease = 3,
}

/// <summary>A client's request that a follower forwards to its leader.</summary>
/// <param name="RequestId">The follower's number for the request.</param>
/// <param name="Kind">The kind of the request.</param>
/// <param name="Payload">The encoded request. Empty for a query, because the follower only needs a read index.</param>
/// <param name="Timeout">The time left until the follower's deadline.</param>
internal sealed record Forward(long RequestId, RequestKind Kind, ReadOnlyMemory<byte> Payload, TimeSpan Timeout) : PeerMessage
{
    /// <summary>
    /// Whether the follower completes the request itself when it applies the command's entry, and so needs no reply if the command succeeds
    /// with an empty result. A reply does no harm.
    /// </summary>
    public bool CompletesLocally { get; init; }

    /// <summary>
    /// For a query, the follower's term, or zero. By sending it, the follower confirms that the receiver is still the leader, which counts
    /// toward the query's ReadIndex quorum (see <see cref="ReadWitness"/>).
    /// </summary>
    public long Term { get; init; }

    /// <summary>The ID of the follower's data directory, if <see cref="Term"/> is set.</summary>
    public ulong Incarnation { get; init; }
}

/// <summary>The leader's response to <see cref="Forward"/>: a command's result, the read index for a query, or an error.</summary>
/// <param name="RequestId">The follower's number for the request.</param>
/// <param name="Result">The state machine's result, or the members after a change. Null if there is none.</param>
/// <param name="Error">The error. Null if there is none.</param>
/// <param name="Detail">The error's text.</param>
/// <param name="ReadIndex">
/// A node that has applied this index can serve the query (dissertation §6.4). Zero if the request was not a query.
/// </param>
internal sealed record ForwardReply(long RequestId, CommandResult? Result, QuorumError? Error, string? Detail, long ReadIndex = 0)
    : PeerMessage
{
    /// <summary>
    /// The index of the entry that produced the result. The follower responds to its client once it has applied this entry. Zero if
    /// unknown.
    /// </summary>
    public long AppliedIndex { get; init; }

    /// <summary>The leader's revision at the read index. Zero if unknown.</summary>
    public long ReadRevision { get; init; }

    /// <summary>Whether exactly one of the result, the read index and the error is set.</summary>
    public bool IsValid => (Result is null ? 0 : 1) + (Error is null ? 0 : 1) + (ReadIndex == 0 ? 0 : 1) == 1;
}

/// <summary>Requests and replies for the same member, combined into one message.</summary>
internal sealed record RequestBatch(ImmutableArray<Forward> Forwards, ImmutableArray<ForwardReply> Replies) : PeerMessage;

/// <summary>The leader asks which processors (user-defined command handlers) a member has.</summary>
internal sealed record ProcessorsRequest(long Number) : PeerMessage;

/// <summary>The response to <see cref="ProcessorsRequest"/>.</summary>
/// <param name="Number">Copied from the request, so that stale replies can be ignored.</param>
/// <param name="Names">The names, in ordinal order.</param>
internal sealed record ProcessorsReply(long Number, ImmutableArray<string> Names) : PeerMessage;

/// <summary>
/// Sent to the leader once a second while the sender's disk is nearly full or its store has reached its quota.
/// </summary>
internal sealed record SpaceShortage(Shortage Kind) : PeerMessage;

/// <summary>
/// A member's periodic report of the largest store that its disk can hold, in bytes, from which every member computes the cluster's limit.
/// Sent every few seconds to members that support feature level 6. It is the only regular message between all members, so it also carries
/// the sender's quotas, version and clock.
/// </summary>
internal sealed record DiskLimit(long Bytes) : PeerMessage
{
    /// <summary>The <see cref="Bytes"/> of a sender that has only quotas to report.</summary>
    public const long Unlimited = (long)PeerProtocol.NumberLimit - 1;

    /// <summary>
    /// The sender's <c>storage.quota</c>, if that quota covers all keys, including those in index files on disk. Otherwise zero.
    /// </summary>
    public long KeyQuotaBytes { get; init; }

    /// <summary>The sender's <c>storage.disk-quota</c>, or zero.</summary>
    public long StoreQuotaBytes { get; init; }

    /// <summary>The <see cref="Bytes"/> that the disk would hold without other applications' files.</summary>
    public long WholeBytes { get; init; }

    /// <summary>The sender's release.</summary>
    public string Version { get; init; } = "";

    /// <summary>The sender's wall clock, in Unix milliseconds.</summary>
    public long ClockMs { get; init; }
}

/// <summary>The kind of space that a member lacks. The numbers are part of the wire format.</summary>
internal enum Shortage
{
    /// <summary>A kind that only a later release knows.</summary>
    Unknown = 0,
    Disk = 1,
    MemoryQuota = 2,
    DiskQuota = 3,
}

/// <summary>The leader asks for a hash of a member's state, to detect corruption.</summary>
/// <param name="Number">The number of the check.</param>
/// <param name="Index">The member must have applied this entry.</param>
/// <param name="Revision">The revision to hash.</param>
/// <param name="Compacted">The leader's compacted revision. Hashes are comparable only if it matches the member's.</param>
/// <param name="AuthVersion">The version of the leader's users and roles. It must also match the member's.</param>
internal sealed record DigestRequest(long Number, long Index, long Revision, long Compacted, long AuthVersion) : PeerMessage
{
    /// <summary>
    /// The log index of the leader's last checkpoint of its deduplication records (the stored results of recent writes). The hash covers
    /// that checkpoint, so this index must also match the member's.
    /// </summary>
    public long DeduplicationCheckpointIndex { get; init; }

    /// <summary>The leader's compacted revision for journal keys. It must also match the member's.</summary>
    public long JournalsCompacted { get; init; }

    /// <summary>The leader's feature level. It must also match the member's, because it decides what the hash covers.</summary>
    public int Level { get; init; } = FeatureLevel.Current;
}

/// <summary>The response to <see cref="DigestRequest"/>. The hash is null if the member cannot compute a comparable one.</summary>
internal sealed record DigestReply(long Number, ulong? Hash) : PeerMessage;

/// <summary>The receiver's hash differs from the majority's, so the receiver must replace its state.</summary>
internal sealed record DigestMismatch(long Number) : PeerMessage;

/// <summary>Asks a member for its status, for display to operators.</summary>
internal sealed record SummaryRequest(long Number) : PeerMessage;

/// <summary>
/// The response to <see cref="SummaryRequest"/>. A member that has problems also sends it unrequested, with the number zero.
/// </summary>
internal sealed record SummaryReply(long Number, PeerSummary Summary) : PeerMessage;

/// <summary>Opens a connection to a member. The receiver's serializer consumes it, so no actor handles it.</summary>
internal sealed record Greeting : PeerMessage
{
    public static readonly Greeting Instance = new();
}
