using System.Collections.Immutable;
using System.Text.Json;

namespace ActorQuorum.Replicas;

/// <summary>The problems that a running node can have. The names are published, so they never change.</summary>
internal enum ProblemKind
{
    /// <summary>No member can supply a damaged value.</summary>
    LostValues = 1,

    /// <summary>The node is behind, and cannot install the leader's snapshot.</summary>
    CannotCatchUp = 2,

    DiskNearlyFull = 3,

    MemoryNearlyFull = 4,

    DescriptorsNearlyUsed = 5,

    /// <summary>An index file cannot be read.</summary>
    DamagedIndex = 6,

    /// <summary>The disk has no room for a snapshot or a merge.</summary>
    UpkeepBlocked = 7,

    /// <summary>Merging or writing the index is behind, so writers are slowed.</summary>
    IndexBacklog = 8,

    /// <summary>The node's state differs from that of other members, so it serves no clients.</summary>
    StateDiffers = 15,

    /// <summary>The node replays its log, or catches up for the first time since its start.</summary>
    Starting = 20,

    StoreNearMemoryQuota = 21,

    StoreNearDiskQuota = 22,

    /// <summary>The node leads, and connected followers lack entries that were committed long ago.</summary>
    FollowersBehind = 23,

    /// <summary>The node has not applied entries that were committed long ago.</summary>
    ApplyingBehind = 24,

    /// <summary>The node's disk was much slower than those of its followers, and has not recovered.</summary>
    SlowDisk = 25,

    /// <summary>The last automatic backup has failed, or the newest one is too old.</summary>
    BackupOverdue = 26,

    /// <summary>Another cluster counts the node as its member.</summary>
    OtherCluster = 30,

    /// <summary>A former member was restored or recovered too, and serves a cluster of its own.</summary>
    RecoveredTwice = 31,

    /// <summary>The data directory is a copy, and the node has not caught up with a leader yet.</summary>
    CopiedDirectory = 32,

    /// <summary>The cluster refuses puts. The probes have the NOSPACE alarm for this, so it fails none of them.</summary>
    NoSpace = 40,

    /// <summary>The node leads, and refuses events and snapshots to leave room for leases and locks.</summary>
    JournalFull = 41,

    /// <summary>A handler has given another outcome than on the leader.</summary>
    ProcessorDiffers = 60,

    /// <summary>A handler has exceeded its time, and is still running.</summary>
    ProcessorHangs = 61,

    /// <summary>The node has left out a call of a handler, because an earlier process ended in it.</summary>
    ProcessorCrashed = 62,

    /// <summary>A handler seems to have changed before feature level 11, while every member still executes the commands.</summary>
    ProcessorChanged = 63,
}

/// <param name="Kind">The kind of problem.</param>
/// <param name="Description">A sentence that names the member and the problem.</param>
/// <param name="Remedy">Advice for the operator, as a sentence.</param>
internal sealed record NodeProblem(ProblemKind Kind, string Description, string Remedy);

internal static class ProblemKinds
{
    /// <summary>Returns the <see cref="MemberProblem.Kind"/>, such as <c>lost-values</c>.</summary>
    public static string ToName(this ProblemKind kind) => JsonNamingPolicy.KebabCaseLower.ConvertName(kind.ToString());

    public static bool Is(this MemberProblem problem, ProblemKind kind) => problem.Kind == kind.ToName();

    public static IEnumerable<MemberProblem> GetOwnProblems(this NodeStatus status) =>
        status.Problems.Where(problem => problem.Member == status.Self.Id);
}

/// <summary>
/// The current problems of a node, and those that other members have reported. The code that finds a problem sets and clears it. Any
/// thread can use this class, and a call that changes nothing takes no lock.
/// </summary>
internal sealed class ProblemBoard(MemberId self = default)
{
    private readonly Lock _gate = new();
    private readonly SortedDictionary<ulong, IReadOnlyList<MemberProblem>> _reported = [];
    private volatile ImmutableSortedDictionary<ProblemKind, NodeProblem> _own = ImmutableSortedDictionary<ProblemKind, NodeProblem>.Empty;
    private volatile IReadOnlyList<MemberProblem> _published = [];

    /// <summary>The node's own problems: at most one of each kind, in the order of the kinds.</summary>
    public IEnumerable<NodeProblem> All => _own.Values;

    /// <inheritdoc cref="NodeStatus.Problems"/>
    public IReadOnlyList<MemberProblem> Published => _published;

    public NodeProblem? Find(ProblemKind kind) => _own.GetValueOrDefault(kind);

    public void Set(NodeProblem problem)
    {
        if (Find(problem.Kind) == problem) return;
        lock (_gate) Publish(_own.SetItem(problem.Kind, problem));
    }

    public void Clear(ProblemKind kind)
    {
        if (Find(kind) is null) return;
        lock (_gate) Publish(_own.Remove(kind));
    }

    /// <summary>Replaces the problems of another member.</summary>
    public void SetReported(MemberId member, IReadOnlyList<MemberProblem> problems)
    {
        lock (_gate)
        {
            if (problems.Count > 0) _reported[member.Value] = problems;
            else if (!_reported.Remove(member.Value)) return;
            Publish(_own);
        }
    }

    private void Publish(ImmutableSortedDictionary<ProblemKind, NodeProblem> own)
    {
        _own = own;
        _published = [.. own.Values.Select(ToPublic), .. _reported.Values.SelectMany(problems => problems)];
    }

    private MemberProblem ToPublic(NodeProblem problem) => new(self, problem.Kind.ToName(), problem.Description, problem.Remedy)
    {
        IsWarning = problem.Kind
            is not (ProblemKind.LostValues or ProblemKind.DamagedIndex or ProblemKind.CannotCatchUp or ProblemKind.Starting
            or ProblemKind.UpkeepBlocked or ProblemKind.StateDiffers),
    };
}
