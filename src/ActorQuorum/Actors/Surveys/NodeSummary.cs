using System.Collections.Immutable;

namespace ActorQuorum.Actors.Surveys;

/// <summary>The state that a node reports to other members. Times are durations, because the clocks of two machines differ.</summary>
internal sealed record NodeSummary
{
    /// <summary>The longest version, in characters.</summary>
    public const int VersionLimit = 100;

    /// <summary>The version of ActorQuorum.</summary>
    public required string Version { get; init; }

    /// <summary>The node's role.</summary>
    public Role Role { get; init; }

    /// <summary>The latest term that it knows.</summary>
    public long Term { get; init; }

    /// <summary>The leader of that term, or none.</summary>
    public MemberId Leader { get; init; }

    /// <summary>Whether it can vote.</summary>
    public bool CanVote { get; init; }

    /// <summary>The last entry that it knows to be committed.</summary>
    public long CommitIndex { get; init; }

    /// <summary>The last entry that it has applied.</summary>
    public long AppliedIndex { get; init; }

    /// <summary>The time since it started.</summary>
    public TimeSpan Uptime { get; init; }

    /// <summary>The free space of its disk. Null if it stores its data in memory, or has not measured the disk yet.</summary>
    public long? FreeBytes { get; init; }

    /// <summary>The memory of its key-value store.</summary>
    public long StateSizeBytes { get; init; }

    /// <summary>The size from which on puts are refused.</summary>
    public long StateQuotaBytes { get; init; }

    /// <summary>The number of requests since its start. Each request of the cluster is counted by one member.</summary>
    public long Requests { get; init; }

    /// <summary>How long writes took since its start, while it was the leader.</summary>
    public ImmutableArray<long> WriteDurations { get; init; } = [];

    /// <summary>How long flushes of the log took since its start.</summary>
    public ImmutableArray<long> FlushDurations { get; init; } = [];

    /// <summary>The latest elections that it knows, the newest first.</summary>
    public ImmutableArray<ElectionRecord> Elections { get; init; } = [];
}

/// <summary>Why there was an election.</summary>
internal enum ElectionCause
{
    /// <summary>The node only heard the result.</summary>
    Unknown = 0,

    /// <summary>The candidate knew no earlier leader.</summary>
    NoLeader = 1,

    /// <summary>The leader was silent.</summary>
    LeaderSilent = 2,

    /// <summary>The leader handed over.</summary>
    HandedOver = 3,
}

/// <summary>An election that a node remembers.</summary>
/// <param name="Term">Its term.</param>
/// <param name="Leader">The winner, or none.</param>
/// <param name="Age">The time since the election.</param>
/// <param name="Cause">The cause.</param>
/// <param name="Previous">The leader before, or none.</param>
/// <param name="Silence">How long nothing was heard from the leader before.</param>
internal sealed record ElectionRecord(long Term, MemberId Leader, TimeSpan Age, ElectionCause Cause, MemberId Previous, TimeSpan Silence);
