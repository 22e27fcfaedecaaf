using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Replicas;

/// <summary>
/// Judges the health of members from this node's connections and the problems that the members have reported. Background tasks use it to
/// choose a successor for the leader, and to decide whether the cluster can do without an unhealthy member. Any thread can use it.
/// </summary>
internal static class MemberHealth
{
    /// <summary>
    /// Whether a member is this node, or is connected and has sent a message. A connection alone proves nothing, because the other side may
    /// reject every message.
    /// </summary>
    public static bool Reaches(this Replica replica, MemberId member) =>
        member == replica.Self
        || (replica.Peers.GetConnectionStatus(member).IsConnected && replica.GetSupportedLevel(member) >= FeatureLevel.Previous);

    /// <summary>
    /// Whether a member is reachable, supports the cluster's feature level, and reports no problem that makes it unhealthy or not ready.
    /// </summary>
    public static bool IsHealthy(this Replica replica, MemberId member) =>
        replica.Reaches(member) && replica.GetSupportedLevel(member) >= replica.View.State.View.Level
        && !replica.View.Problems.KindsOf(member).Any(kind => kind.MakesUnhealthy() || kind.GetSeverity() == Severity.NotReady);

    public static bool IsPeerWithFreeSpace(this Replica replica, MemberId member) =>
        member != replica.Self && replica.IsHealthy(member) && !replica.View.Problems.KindsOf(member).Contains(ProblemKind.DiskNearlyFull);

    public static IEnumerable<MemberId> GetVoters(this Replica replica) =>
        replica.View.Members.Where(member => !member.IsLearner).Select(member => member.Id);

    public static int GetQuorumSize(this Replica replica) => (replica.GetVoters().Count() / 2) + 1;

    public static bool HasHealthyQuorumWithout(this Replica replica, MemberId member) =>
        replica.GetVoters().Count(voter => voter != member && replica.IsHealthy(voter)) >= replica.GetQuorumSize();

    /// <summary>Whether a majority is reachable, and another voter is ready and up to date, even if its disk is full or slow.</summary>
    public static bool CanOthersServe(this Replica replica) =>
        replica.GetVoters().Count(replica.Reaches) >= replica.GetQuorumSize()
        && replica.GetVoters().Any(voter => voter != replica.Self && replica.Reaches(voter)
            && !replica.View.Problems.KindsOf(voter).Any(kind => kind.MakesStale() || kind.GetSeverity() == Severity.NotReady));

    /// <summary>
    /// Returns the error text for callers if this member has no disk space for new entries and the cluster continues without it. Otherwise
    /// null.
    /// </summary>
    public static string? ExplainWhyStuck(this Replica replica) =>
        replica.IsFullAndDispensable(replica.Self) && replica.View.Problems.Find(ProblemKind.CannotCatchUp) is { } problem
            ? $"{problem.Description} Use another member, or free some space on {replica.Name}"
            : null;

    /// <summary>Whether a member's disk is full and the cluster can continue without it, in which case it counts as down.</summary>
    public static bool IsFullAndDispensable(this Replica replica, MemberId member)
    {
        if (member == replica.Self && replica.View.DiskSpace == DiskSpace.Enough) return false;

        // This node's disk counts as full at once if other applications' files have filled it. A disk that is full of the member's own
        // obsolete data is soon freed if writes pause, so it counts only after the member has begun to send its clients elsewhere (the
        // problem Withdrawn).
        var kinds = replica.View.Problems.KindsOf(member);
        var isFull = (member == replica.Self && replica.Disk is { HasForeignFiles: true })
            || (kinds.Contains(ProblemKind.DiskFull) && kinds.Contains(ProblemKind.Withdrawn));
        return isFull && (!replica.GetVoters().Contains(member) || replica.HasHealthyQuorumWithout(member));
    }
}
