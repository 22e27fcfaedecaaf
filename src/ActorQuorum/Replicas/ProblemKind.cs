using System.Text.Json;

namespace ActorQuorum.Replicas;

/// <summary>
/// The problems that a running node can report to its operator (see <see cref="ProblemRegistry"/>). The names are published in kebab case,
/// so they must never change.
/// </summary>
internal enum ProblemKind
{
    /// <summary>No member can supply an intact copy of a corrupt value.</summary>
    LostValues = 1,

    /// <summary>The node is behind, and cannot install the leader's snapshot.</summary>
    CannotCatchUp = 2,

    DiskNearlyFull = 3,

    MemoryNearlyFull = 4,

    DescriptorsNearlyUsed = 5,

    /// <summary>An index file cannot be read.</summary>
    DamagedIndex = 6,

    /// <summary>The disk has no free space for a snapshot or a merge (LSM compaction).</summary>
    UpkeepBlocked = 7,

    /// <summary>Merging or flushing the key index is behind, so writes are throttled.</summary>
    IndexBacklog = 8,

    /// <summary>Less than <c>storage.reserve</c> is free.</summary>
    DiskFull = 9,

    /// <summary>A write to the log has not completed for five election timeouts.</summary>
    DiskHung = 10,

    /// <summary>The data directory is an older copy, or the cluster knows a newer one.</summary>
    OutdatedDirectory = 11,

    /// <summary>The cluster has not accepted the data directory after five seconds.</summary>
    CannotVote = 12,

    /// <summary>The node's state differs from that of other members, so it serves no clients.</summary>
    StateDiffers = 15,

    /// <summary>The node is unhealthy and has been drained: it sends its clients to the other members.</summary>
    Withdrawn = 16,

    /// <summary>The node was removed, or a majority ignores it.</summary>
    Removed = 17,

    /// <summary>The median flush of the last minutes took over 50 ms, or one in a hundred took over 250 ms.</summary>
    SlowFlushes = 18,

    /// <summary>Less than 512 MiB of disk space is free.</summary>
    SmallDisk = 19,

    /// <summary>The node is replaying its log, or catching up for the first time since it started.</summary>
    Starting = 20,

    StoreNearMemoryQuota = 21,

    StoreNearDiskQuota = 22,

    /// <summary>The node is the leader, and connected followers lack entries that were committed long ago.</summary>
    FollowersBehind = 23,

    /// <summary>The node has not applied entries that were committed long ago.</summary>
    ApplyingBehind = 24,

    /// <summary>Each write to the log takes half a second, or the disk has delayed clients while the node was the leader.</summary>
    SlowDisk = 25,

    /// <summary>The last automatic backup has failed, or the newest one is too old.</summary>
    BackupOverdue = 26,

    /// <summary>No member takes automatic backups any more, although one did.</summary>
    BackupsEnded = 27,

    /// <summary>The cluster started empty, although the backup directory has backups of its earlier data.</summary>
    BackupsOfOtherData = 28,

    /// <summary>The process may open fewer than 1,024 descriptors.</summary>
    FewDescriptors = 29,

    /// <summary>Another cluster counts the node as its member.</summary>
    OtherCluster = 30,

    /// <summary>The data directory is a copy, and the node has not caught up with a leader yet.</summary>
    CopiedDirectory = 32,

    /// <summary>The cluster rejects puts. It fails no health probe itself, because the probes check the NOSPACE alarm.</summary>
    NoSpace = 40,

    /// <summary>The node is the leader, and rejects Akka.Persistence events and snapshots to leave space for leases and locks.</summary>
    JournalFull = 41,

    /// <summary>The CORRUPT alarm makes the cluster reject requests.</summary>
    Corrupt = 42,

    /// <summary>The node has had no leader for five seconds, and reaches no majority that can vote.</summary>
    NoQuorum = 50,

    /// <summary>The node has had no leader for five seconds, although it reaches a majority.</summary>
    NoLeader = 51,

    /// <summary>The node has no connection to a member, or hears nothing from it.</summary>
    MemberUnreachable = 52,

    /// <summary>A cluster of three or more members would not survive the failure of one more voter.</summary>
    NoSpareVoter = 53,

    /// <summary>The members run different releases, or the feature level does not rise.</summary>
    UpgradeUnfinished = 54,

    /// <summary>Another member's clock is more than a second ahead of this node's.</summary>
    ClocksDiffer = 55,

    /// <summary>A processor (a user-defined command handler) has produced a different outcome than on the leader.</summary>
    ProcessorDiffers = 60,

    /// <summary>A processor has exceeded its time limit, and is still running.</summary>
    ProcessorHangs = 61,

    /// <summary>The node has skipped a call of a processor, because an earlier process crashed during that call.</summary>
    ProcessorCrashed = 62,

    /// <summary>
    /// A processor's handler seems to have changed, which affects the replay of a log from below feature level 11, because such a log
    /// holds the processor's commands instead of their outcomes.
    /// </summary>
    ProcessorChanged = 63,

    /// <summary>A loaded certificate has expired, or is in the last fifth of its lifetime and expires within 14 days.</summary>
    CertificateExpiring = 70,

    /// <summary>The TLS files cannot be reloaded, or would make the next start fail.</summary>
    TlsFilesUnusable = 71,

    /// <summary>The node listens on the network without any access control, so it serves only its own machine.</summary>
    RemoteClientsRejected = 72,
}

/// <summary>Which health probes of a node fail while it has a problem.</summary>
internal enum Severity
{
    /// <summary>The problem itself fails no probe.</summary>
    Warning,

    /// <summary>It fails <c>/health</c>.</summary>
    Unhealthy,

    /// <summary>It also fails the readiness probe.</summary>
    NotReady,
}

/// <summary>Defines the severity and the effects of each kind of problem.</summary>
internal static class ProblemKinds
{
    private static readonly Dictionary<string, ProblemKind> s_byName = Enum.GetValues<ProblemKind>().ToDictionary(ToName);

    /// <summary>Returns the <see cref="MemberProblem.Kind"/>, such as <c>lost-values</c>.</summary>
    public static string ToName(this ProblemKind kind) => JsonNamingPolicy.KebabCaseLower.ConvertName(kind.ToString());

    /// <summary>Parses a problem's kind. Returns zero for a kind that only a later release knows.</summary>
    public static ProblemKind GetKind(this MemberProblem problem) => s_byName.GetValueOrDefault(problem.Kind);

    public static bool Is(this MemberProblem problem, ProblemKind kind) => problem.GetKind() == kind;

    public static Severity GetSeverity(this ProblemKind kind) => kind switch
    {
        ProblemKind.Starting or ProblemKind.CannotCatchUp or ProblemKind.DamagedIndex or ProblemKind.StateDiffers or ProblemKind.DiskHung
            or ProblemKind.OutdatedDirectory or ProblemKind.CannotVote or ProblemKind.Withdrawn or ProblemKind.Removed
            or ProblemKind.NoQuorum or ProblemKind.NoLeader or ProblemKind.Corrupt
            or ProblemKind.RemoteClientsRejected => Severity.NotReady,
        ProblemKind.LostValues or ProblemKind.UpkeepBlocked => Severity.Unhealthy,
        _ => Severity.Warning,
    };

    /// <summary>
    /// Whether a member with this problem should be drained (send its clients elsewhere) if the others can serve without it. This is
    /// independent of <see cref="Severity.Unhealthy"/>, which only concerns the health probes.
    /// </summary>
    public static bool MakesUnhealthy(this ProblemKind kind) =>
        kind is ProblemKind.DiskFull or ProblemKind.DiskHung or ProblemKind.SlowDisk or ProblemKind.UpkeepBlocked
            or ProblemKind.CannotCatchUp or ProblemKind.ApplyingBehind or ProblemKind.DamagedIndex or ProblemKind.StateDiffers
            or ProblemKind.OutdatedDirectory;

    /// <summary>Whether a member with this problem misses committed changes, so that its reads and watches stall.</summary>
    public static bool MakesStale(this ProblemKind kind) =>
        kind is ProblemKind.CannotCatchUp or ProblemKind.ApplyingBehind or ProblemKind.DiskHung or ProblemKind.OutdatedDirectory;

    /// <summary>Whether the problem is a node's view of its cluster. Each node has its own view, so it is not sent to the others.</summary>
    public static bool IsAboutCluster(this ProblemKind kind) =>
        kind is ProblemKind.NoQuorum or ProblemKind.NoLeader or ProblemKind.MemberUnreachable or ProblemKind.NoSpareVoter
            or ProblemKind.UpgradeUnfinished or ProblemKind.ClocksDiffer or ProblemKind.Corrupt;

    /// <summary>Whether the problem only recommends a better machine. It does not degrade the application's health check.</summary>
    public static bool IsAdvice(this ProblemKind kind) =>
        kind is ProblemKind.SlowFlushes or ProblemKind.SmallDisk or ProblemKind.FewDescriptors;

    /// <summary>Whether the cluster rejects puts although it has a leader.</summary>
    public static bool RejectsWrites(this ProblemKind kind) => kind is ProblemKind.NoSpace or ProblemKind.Corrupt;

    /// <summary>Returns the problems of the node itself, without those of its cluster.</summary>
    public static IEnumerable<MemberProblem> GetOwnProblems(this NodeStatus status) =>
        status.Problems.Where(problem => problem.Member == status.Self.Id && !problem.GetKind().IsAboutCluster());
}
