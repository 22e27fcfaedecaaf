namespace ActorQuorum.TestKit.Events;

/// <summary>
/// Describes a message between two members of a simulated cluster, for use in a test's subscriptions and its drop and delay rules. Messages
/// for which there is no derived type are described by this base type.
/// </summary>
public record MemberMessage : IClusterEvent
{
    /// <summary>The sender's name.</summary>
    public string From { get; init; } = "";

    /// <summary>The receiver's name.</summary>
    public string To { get; init; } = "";

    /// <summary>The name of the message on the wire, such as <c>Heartbeat</c> or <c>Introduction</c>.</summary>
    public string Kind { get; init; } = "";
}

/// <summary>A member asks for a vote (Raft §5.2).</summary>
public sealed record RequestVote : MemberMessage
{
    /// <summary>The sender's term.</summary>
    public long Term { get; init; }

    /// <summary>Whether this is a pre-vote, which does not increase any term.</summary>
    public bool IsPreVote { get; init; }

    /// <summary>The last index in the sender's log.</summary>
    public long LastLogIndex { get; init; }

    /// <summary>The term of that entry.</summary>
    public long LastLogTerm { get; init; }
}

/// <summary>The response to <see cref="RequestVote"/>.</summary>
public sealed record RequestVoteReply : MemberMessage
{
    /// <summary>The sender's term.</summary>
    public long Term { get; init; }

    /// <summary>Whether this is a pre-vote, which does not increase any term.</summary>
    public bool IsPreVote { get; init; }

    /// <summary>Whether the sender gives its vote.</summary>
    public bool IsGranted { get; init; }
}

/// <summary>The leader replicates entries (Raft §5.3).</summary>
public sealed record AppendEntries : MemberMessage
{
    /// <summary>The sender's term.</summary>
    public long Term { get; init; }

    /// <summary>The index before the first entry.</summary>
    public long PreviousIndex { get; init; }

    /// <summary>The number of entries.</summary>
    public int Count { get; init; }

    /// <summary>The highest index that the follower may apply.</summary>
    public long CommitIndex { get; init; }
}

/// <summary>The response to <see cref="AppendEntries"/>.</summary>
public sealed record AppendEntriesReply : MemberMessage
{
    /// <summary>The sender's term.</summary>
    public long Term { get; init; }

    /// <summary>Whether the follower has stored the entries.</summary>
    public bool IsSuccess { get; init; }

    /// <summary>The last stored index, or the previous index that was rejected.</summary>
    public long MatchIndex { get; init; }
}

/// <summary>The leader keeps a follower from starting an election.</summary>
public sealed record Heartbeat : MemberMessage
{
    /// <summary>The sender's term.</summary>
    public long Term { get; init; }

    /// <summary>The highest index that the follower may apply.</summary>
    public long CommitIndex { get; init; }
}

/// <summary>The response to <see cref="Heartbeat"/>.</summary>
public sealed record HeartbeatReply : MemberMessage
{
    /// <summary>The sender's term.</summary>
    public long Term { get; init; }
}

/// <summary>The leader transfers its leadership by telling its successor to start an election.</summary>
public sealed record TimeoutNow : MemberMessage
{
    /// <summary>The sender's term.</summary>
    public long Term { get; init; }
}

/// <summary>The leader offers a snapshot to a follower that cannot catch up from the log.</summary>
public sealed record SnapshotOffer : MemberMessage
{
    /// <summary>The sender's term.</summary>
    public long Term { get; init; }

    /// <summary>The last entry in the snapshot.</summary>
    public long Index { get; init; }

    /// <summary>The size of the snapshot.</summary>
    public long SizeBytes { get; init; }
}

/// <summary>A piece of a snapshot.</summary>
public sealed record SnapshotChunk : MemberMessage
{
    /// <summary>The position of the piece in the snapshot.</summary>
    public long Offset { get; init; }

    /// <summary>The size of the piece.</summary>
    public int SizeBytes { get; init; }
}

/// <summary>The response to <see cref="SnapshotOffer"/> and <see cref="SnapshotChunk"/>.</summary>
public sealed record SnapshotProgress : MemberMessage
{
    /// <summary>All bytes before this position have arrived.</summary>
    public long Offset { get; init; }
}

/// <summary>A follower passes one or more requests of its clients to the leader.</summary>
public sealed record Forward : MemberMessage;

/// <summary>
/// The response to <see cref="Forward"/>. A follower often completes a put without waiting for this message, as soon as it applies the
/// entry.
/// </summary>
public sealed record ForwardReply : MemberMessage;
