using ActorQuorum.Platform.Files;
using ActorQuorum.Remoting;
using ActorQuorum.StateMachine;

namespace ActorQuorum.Replicas;

/// <summary>
/// Judges the health of members, so that a node can choose a successor for the leader, and decide whether the cluster can do without an
/// unhealthy member. It changes nothing, and any thread can use it.
/// </summary>
/// <remarks>
/// This is the one place where problems are input, because a node knows the health of the others only from the problems that they report.
/// It judges itself by the same reports, so that all members come to the same conclusion.
/// </remarks>
internal sealed class MemberHealthView(
    ReplicaView replica, IPeers peers, ProblemRegistry problems, DiskSpaceAccount? diskSpace, CommandSet commands)
{
    /// <summary>The first reason for which this node should be drained, or null.</summary>
    public ProblemKind? DrainCause => problems.DrainCause?.Kind;

    /// <summary>Whether this node misses committed changes, so that its reads and watches stall.</summary>
    public bool MissesChanges => problems.All.Any(problem => problem.Kind.MakesStale());

    /// <summary>Returns the highest feature level that a member supports, or null if the member is not connected.</summary>
    public int? GetSupportedLevel(MemberId member) => member == replica.Self ? commands.SupportedLevel : peers.GetSupportedLevel(member);

    /// <summary>Whether another member runs a release before the previous one, whose messages this node rejects.</summary>
    public bool IsOutdated(MemberId member) => member != replica.Self && GetSupportedLevel(member) < commands.PreviousLevel;

    /// <summary>
    /// Whether a member is this node, or is connected and has sent a message. A connection alone proves nothing, because the other side may
    /// reject every message.
    /// </summary>
    public bool Reaches(MemberId member) =>
        member == replica.Self || (peers.GetConnectionStatus(member).IsConnected && GetSupportedLevel(member) >= commands.PreviousLevel);

    /// <summary>
    /// Whether a member is reachable, supports the cluster's feature level, and reports no problem that makes it unhealthy or not ready.
    /// </summary>
    public bool IsHealthy(MemberId member) => Reaches(member) && GetSupportedLevel(member) >= replica.State.View.Level
        && !problems.KindsOf(member).Any(kind => kind.MakesUnhealthy() || kind.GetSeverity() == Severity.NotReady);

    public bool CanVote(MemberId member) => Reaches(member)
        && !problems.KindsOf(member).Any(kind => kind is ProblemKind.CannotVote or ProblemKind.DiskHung or ProblemKind.OutdatedDirectory);

    public bool IsPeerWithFreeSpace(MemberId member) =>
        member != replica.Self && IsHealthy(member) && !problems.KindsOf(member).Contains(ProblemKind.DiskNearlyFull);

    public bool ReportsCorruptIndex(MemberId member) => problems.KindsOf(member).Contains(ProblemKind.DamagedIndex);

    /// <summary>Returns the startup problem of this node or of its leader, if one of them is starting slowly.</summary>
    public MemberProblem? FindSlowStart(MemberId leader) => problems.Published
        .FirstOrDefault(problem => (problem.Member == replica.Self || problem.Member == leader) && problem.Is(ProblemKind.Starting));

    public bool HasHealthyQuorumWithout(MemberId member) =>
        replica.Voters.Count(voter => voter != member && IsHealthy(voter)) >= replica.QuorumSize;

    /// <summary>Whether a majority is reachable, and another voter is ready and up to date, even if its disk is full or slow.</summary>
    public bool CanOthersServe() => replica.Voters.Count(Reaches) >= replica.QuorumSize
        && replica.Voters.Any(voter => voter != replica.Self && Reaches(voter)
            && !problems.KindsOf(voter).Any(kind => kind.MakesStale() || kind.GetSeverity() == Severity.NotReady));

    /// <summary>
    /// Returns the error text for callers if this member has no disk space for new entries and the cluster continues without it. Otherwise
    /// null.
    /// </summary>
    public string? ExplainWhyStuck() => IsFullAndDispensable(replica.Self) && problems.Find(ProblemKind.CannotCatchUp) is { } problem
        ? $"{problem.Description} Use another member, or free some space on {replica.Name}"
        : null;

    /// <summary>Whether a member's disk is full and the cluster can continue without it, in which case it counts as down.</summary>
    public bool IsFullAndDispensable(MemberId member)
    {
        if (member == replica.Self && replica.DiskSpace == DiskSpace.Enough) return false;

        // This node's disk counts as full at once if other applications' files have filled it. A disk that is full of the member's own
        // obsolete data is soon freed if writes pause, so it counts only after the member has begun to send its clients elsewhere (the
        // problem Withdrawn).
        var kinds = problems.KindsOf(member);
        var isFull = (member == replica.Self && diskSpace is { HasForeignFiles: true })
            || (kinds.Contains(ProblemKind.DiskFull) && kinds.Contains(ProblemKind.Withdrawn));
        return isFull && (!replica.Voters.Contains(member) || HasHealthyQuorumWithout(member));
    }
}
