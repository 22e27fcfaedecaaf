using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.Remoting.Messages;

/// <summary>
/// The status that a node reports to other members, for display to operators and for comparing their states. All times are durations,
/// because clocks differ between machines.
/// </summary>
internal sealed record PeerSummary
{
    public const int MaxVersionLength = 100;
    public const int MaxElections = 16;
    public const int MaxProblems = 32;
    public const int MaxProblemLength = 500;

    /// <summary>The version of ActorQuorum.</summary>
    public required string Version { get; init; }

    public Role Role { get; init; }

    public long Term { get; init; }

    public MemberId Leader { get; init; }

    public bool CanVote { get; init; }

    /// <summary>The node's storage fault, such as a hung disk, if it has one.</summary>
    public MemberHealthIssue HealthIssue { get; init; }

    public long CommitIndex { get; init; }

    public long AppliedIndex { get; init; }

    /// <summary>The store's revision at <see cref="AppliedIndex"/>. Zero if unknown.</summary>
    public long Revision { get; init; }

    public TimeSpan Uptime { get; init; }

    /// <summary>The free disk space. Null if the node stores its data in memory or has not measured the disk yet.</summary>
    public long? FreeBytes { get; init; }

    /// <summary>The memory used by the key-value store.</summary>
    public long StateSizeBytes { get; init; }

    /// <summary>The <see cref="StateSizeBytes"/> at which puts are rejected.</summary>
    public long StateQuotaBytes { get; init; }

    /// <summary>The size of the store's values on the disk. Zero for a release that keeps them in memory.</summary>
    public long ValueBytes { get; init; }

    /// <summary>The size of the whole store.</summary>
    public long StoreBytes => StateSizeBytes + ValueBytes;

    /// <summary>The <see cref="StoreBytes"/> at which puts are rejected. Zero if the disk is the limit.</summary>
    public long DiskQuotaBytes { get; init; }

    /// <summary>How often a corrupt value was found since startup.</summary>
    public long CorruptValues { get; init; }

    /// <summary>The number of corrupt values that were repaired since startup.</summary>
    public long RepairedValues { get; init; }

    /// <summary>Journal data that was deleted before this revision has been purged from the member's files. Zero after a start.</summary>
    public long PurgedRevision { get; init; }

    /// <summary>The number of requests since startup. Exactly one member counts each request.</summary>
    public long Requests { get; init; }

    /// <summary>A histogram of the latency of writes that this node has handled as the leader since startup.</summary>
    public ImmutableArray<long> WriteDurations { get; init; } = [];

    /// <summary>A histogram of log flush latency since startup.</summary>
    public ImmutableArray<long> FlushDurations { get; init; } = [];

    /// <summary>The most recent elections, newest first.</summary>
    public ImmutableArray<ElectionRecord> Elections { get; init; } = [];

    /// <summary>The conditions that the node reports to its operator. Their member ID is not sent, because it is the sender's.</summary>
    public ImmutableArray<MemberProblem> Problems { get; init; } = [];
}

internal enum ElectionCause
{
    /// <summary>The node only learned the result.</summary>
    Unknown = 0,

    /// <summary>The candidate did not know of a previous leader.</summary>
    NoLeader = 1,

    LeaderSilent = 2,

    HandedOver = 3,
}

/// <summary>An election that a node remembers.</summary>
/// <param name="Term">The term of the election.</param>
/// <param name="Leader">The winner, or none.</param>
/// <param name="Age">The time since the election.</param>
/// <param name="Cause">Why the election started.</param>
/// <param name="Previous">The previous leader, or none.</param>
/// <param name="Silence">How long the previous leader had been silent.</param>
internal sealed record ElectionRecord(long Term, MemberId Leader, TimeSpan Age, ElectionCause Cause, MemberId Previous, TimeSpan Silence);
