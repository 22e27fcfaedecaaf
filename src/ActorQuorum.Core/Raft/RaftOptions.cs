using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Copies;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.Core.Raft;

/// <summary>
/// The settings of a <see cref="RaftCore"/>: the member's identity, the origin of its data directory, its timeouts, and the limits for
/// replication and log compaction.
/// </summary>
internal sealed record RaftOptions
{
    /// <summary>The ID of the Raft group. Messages for other groups are ignored.</summary>
    public int Group { get; init; }

    public required MemberId Self { get; init; }

    /// <summary>The number that identifies this member's data directory. It must increase whenever the directory is replaced.</summary>
    public required ulong Incarnation { get; init; }

    /// <summary>The initial members including this one, in ascending order; none for a node that joins.</summary>
    public required ImmutableArray<MemberId> Members { get; init; }

    /// <summary>
    /// Whether this member joins an existing cluster instead of bootstrapping one. It learns the members only from the log or a snapshot.
    /// </summary>
    public bool IsJoining { get; init; }

    /// <summary>
    /// Whether the data directory was copied, for example from a volume snapshot, and so may lack entries that this member has
    /// acknowledged.
    /// </summary>
    public bool IsCopy { get; init; }

    /// <summary>
    /// Whether the operator allows this copied directory to complete a quorum, accepting that entries may be lost. The
    /// elected leader still skips terms and revisions (<see cref="RollbackFence"/>).
    /// </summary>
    public bool IsCopyConfirmed { get; init; }

    /// <summary>A number above zero that differs at each start on a copied data directory.</summary>
    public ulong CopyId { get; init; } = 1;

    /// <summary>
    /// How long a copy that is its own only voter waits for other members after its first election deadline. It exceeds the time after
    /// which they try to connect again.
    /// </summary>
    public TimeSpan CopyListenTime { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>The last <see cref="RaftCore.Branch"/> that the node has stored, or null.</summary>
    public HistoryBranch? Branch { get; init; }

    /// <summary>Whether the members bootstrap from a backup or an etcd snapshot, whose original cluster may have continued.</summary>
    public bool IsSeededFromBackup { get; init; }

    /// <summary>
    /// Supplies the terms and revisions to skip to after a restore, so that numbers from the lost history are not used again. Null if the
    /// cluster never skips them.
    /// </summary>
    public IRollbackFence? RollbackFence { get; init; }

    /// <summary>This member's name and addresses, which it sends to the leader.</summary>
    public MemberContact Contact { get; init; } = MemberContact.Unknown;

    /// <summary>
    /// The initial members' names and addresses from the configuration file. The leader adds them to the log if they are missing.
    /// </summary>
    public ImmutableArray<Newcomer> Contacts { get; init; } = [];

    /// <summary>The interval between the leader's heartbeats.</summary>
    public TimeSpan Heartbeat { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>The minimum election timeout. The actual timeout is random, up to twice this value (Raft §5.2).</summary>
    public TimeSpan ElectionTimeout { get; init; } = TimeSpan.FromMilliseconds(300);

    /// <summary>How much this member is preferred as the leader. With 0, it waits longer before it starts an election.</summary>
    public int Priority { get; init; } = Candidacy.DefaultPriority;

    /// <summary>The seed for random election deadlines.</summary>
    public ulong Seed { get; init; }

    /// <summary>The maximum total size of entries in one AppendEntries. One entry is always allowed.</summary>
    public int AppendSizeBytes { get; init; } = 1 << 20;

    /// <summary>The maximum number of in-flight AppendEntries per follower.</summary>
    public int AppendWindow { get; init; } = 64;

    /// <summary>No further AppendEntries is sent while the entries in flight to a follower have this size.</summary>
    public long AppendWindowBytes { get; init; } = long.MaxValue;

    /// <summary>
    /// The maximum combined rate, in bytes per second, at which lagging followers receive committed entries. Followers needed for a
    /// quorum are exempt. If the log grows quickly, the limit rises to twice its growth rate.
    /// </summary>
    public long CatchUpRateBytes { get; init; } = 8L << 20;

    /// <summary>The maximum total size of entries in one AppendEntries to a rate-limited follower.</summary>
    public int CatchUpPieceBytes { get; init; } = 128 << 10;

    /// <summary>The maximum number of entries passed to the state machine but not applied yet.</summary>
    public int ApplyWindow { get; init; } = 8192;

    /// <summary>
    /// The total size of the durable entries that stay in memory. Older ones are read from the disk. The same limit applies to the
    /// entries in the <see cref="ApplyWindow"/>.
    /// </summary>
    public long LogMemoryBytes { get; init; } = long.MaxValue;

    /// <summary>A lower limit than <see cref="LogMemoryBytes"/>, for entries that are applied and that no follower lacks.</summary>
    public long SettledLogMemoryBytes { get; init; } = long.MaxValue;

    /// <summary>The maximum total size of uncommitted entries in a leader's log. Further proposals are rejected.</summary>
    public long UncommittedSizeBytes { get; init; } = 1L << 30;

    /// <summary>The number of entries that compaction retains, so that followers that are slightly behind need no snapshot.</summary>
    public long TrailingEntries { get; init; } = 10_000;

    /// <summary>The size limit for <see cref="TrailingEntries"/>.</summary>
    public long TrailingSizeBytes { get; init; } = 64L << 20;

    /// <summary>
    /// The maximum number of entries that compaction retains for a follower that is receiving a snapshot or catching up afterwards.
    /// A follower that falls further behind is sent another snapshot.
    /// </summary>
    public long HeldEntries { get; init; } = 2_000_000;

    /// <summary>The size limit for <see cref="HeldEntries"/>.</summary>
    public long HeldSizeBytes { get; init; } = 1L << 30;
}
