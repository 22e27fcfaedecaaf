using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.Replicas;

/// <summary>
/// The descriptions and remedies for a member's health issue (<see cref="MemberHealthIssue"/>), shared by logs, health probes, <c>aq
/// status</c> and the web page.
/// </summary>
internal static class HealthIssueText
{
    public static string Describe(this MemberHealthIssue issue, string member) => issue switch
    {
        MemberHealthIssue.DiskHung => $"The disk of {member} is not completing writes, so the member's data is stale.",
        MemberHealthIssue.LostEntries => $"{member} has lost entries that it had acknowledged: its data directory is an older copy.",
        MemberHealthIssue.Superseded => $"The cluster ignores the data directory of {member}, "
            + "because it knows of a data directory for this member that seems to be newer.",
        _ => "",
    };

    public static string Advise(this MemberHealthIssue issue) => issue switch
    {
        MemberHealthIssue.DiskHung => "Check that disk. The member resumes when the disk responds.",
        MemberHealthIssue.LostEntries =>
            "The member will copy the leader's data automatically, if the others have a majority (docs/reference/recovery.md).",
        MemberHealthIssue.Superseded => "The member will copy the leader's data automatically.",
        _ => "",
    };

    /// <summary>
    /// Returns why a node is not ready, and what to do, or null if it is ready. The reasons are, in order of precedence: a health issue, a
    /// problem that fails the readiness probe, and being unable to vote. Lost (corrupt) values alone do not make a node unready.
    /// </summary>
    public static string? GetProblem(this NodeStatus status) =>
        status.HealthIssue != MemberHealthIssue.None ? $"{status.HealthIssue.Describe(status.Self.Name)} {status.HealthIssue.Advise()}"
        : status.GetOwnProblems().FirstOrDefault(problem => problem.GetKind().GetSeverity() == Severity.NotReady) is { } problem
            ? problem.ToString()
        : status.CanVote ? null
        : "the cluster has not accepted this node's data directory yet, so the node cannot vote";
}
