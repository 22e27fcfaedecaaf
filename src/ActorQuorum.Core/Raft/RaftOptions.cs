using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Members;

namespace ActorQuorum.Core.Raft;

internal sealed record RaftOptions
{
    public int Group { get; init; }

    public required MemberId Self { get; init; }

    /// <summary>The incarnation of this member's data directory. It must be greater than those of all earlier directories.</summary>
    public required ulong Incarnation { get; init; }

    /// <summary>The founding members including this one, in ascending order; none for a node that joins.</summary>
    public required ImmutableArray<MemberId> Members { get; init; }

    /// <summary>
    /// Whether this member joins an existing cluster. Then it never founds one, and learns the members only from the log or a snapshot.
    /// </summary>
    public bool IsJoining { get; init; }

    /// <summary>This member's name and addresses, which it sends to the leader.</summary>
    public MemberContact Contact { get; init; } = MemberContact.Unknown;

    /// <summary>
    /// The names and addresses of the founding members, from the configuration. They are written into the log if it does not have them.
    /// </summary>
    public ImmutableArray<Newcomer> Contacts { get; init; } = [];

    /// <summary>The time between two heartbeats of the leader.</summary>
    public TimeSpan Heartbeat { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>The shortest election deadline. The longest is twice this value (Raft §5.2).</summary>
    public TimeSpan ElectionTimeout { get; init; } = TimeSpan.FromMilliseconds(300);

    /// <summary>The seed for random election deadlines.</summary>
    public ulong Seed { get; init; }

    /// <summary>The largest total size of entries in one AppendEntries. One entry is always allowed.</summary>
    public int AppendSizeBytes { get; init; } = 1 << 20;

    /// <summary>The largest number of AppendEntries to a follower without an answer.</summary>
    public int AppendWindow { get; init; } = 64;

    /// <summary>
    /// The largest number of committed bytes per second for all followers that are behind, while the cluster does not need them for a
    /// quorum. If the log grows fast, the limit is twice its growth.
    /// </summary>
    public long CatchUpRateBytes { get; init; } = 8L << 20;

    /// <summary>The largest total size of entries in one AppendEntries to such a follower.</summary>
    public int CatchUpPieceBytes { get; init; } = 128 << 10;

    /// <summary>The largest number of entries that wait in the state machine.</summary>
    public int ApplyWindow { get; init; } = 8192;

    /// <summary>The largest total size of uncommitted entries in a leader's log. Further proposals are refused.</summary>
    public long UncommittedSizeBytes { get; init; } = 1L << 30;

    /// <summary>The number of entries kept before a snapshot, so that followers that are slightly behind need no snapshot.</summary>
    public long TrailingEntries { get; init; } = 10_000;

    /// <summary>The largest total size of these entries.</summary>
    public long TrailingSizeBytes { get; init; } = 64L << 20;

    /// <summary>
    /// The largest number of entries kept before a snapshot while a follower receives one, or catches up after it. If the follower needs
    /// more, it gets another snapshot.
    /// </summary>
    public long HeldEntries { get; init; } = 2_000_000;

    /// <summary>The largest total size of these entries.</summary>
    public long HeldSizeBytes { get; init; } = 1L << 30;
}
