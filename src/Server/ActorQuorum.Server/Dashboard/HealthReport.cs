using ActorQuorum.Replicas;
using ActorQuorum.Server.Dashboard.Wire;

namespace ActorQuorum.Server.Dashboard;

/// <summary>
/// Turns the problems in a node's status into the dashboard's health banner: a severity, a headline and a list of notices. The node detects
/// the problems, and this class only presents them.
/// </summary>
internal sealed class HealthReport(NodeStatus status)
{
    /// <summary>The problems, the most important first.</summary>
    public IReadOnlyList<Notice> Notices { get; } = [.. status.Problems.Select(ToNotice).OrderByDescending(notice => notice.Severity)];

    public Health Health => Notices is [var worst, ..] ? worst.Severity : status.Leader.IsNone ? Health.Impaired : Health.Good;

    /// <summary>Returns the state in a few words, and its consequences for clients.</summary>
    public (string Headline, string Explanation) Summarize()
    {
        var self = status.Self.Id;
        if (Has(self, ProblemKind.Removed)) return ("This node was removed from the cluster", "Use another node's page.");
        if (status is { Leader.IsNone: true, CanVote: false, Term: 0 })
            return ("Waiting for all members", "The first start of a cluster needs every member. Later starts need only a majority.");
        if (Has(self, ProblemKind.NoQuorum)) return ("No quorum", "Clients cannot write.");
        if (Has(self, ProblemKind.NoLeader)) return ("No leader", "Clients cannot write.");
        if (status.Leader.IsNone) return ("Electing a leader", "Requests wait until a leader is elected, which takes about a second.");
        if (Has(status.Leader, ProblemKind.Starting))
            return ("Starting", "The cluster accepts writes when its leader has replayed its log.");
        if (Has(self, ProblemKind.Starting))
            return ("Starting", "This node serves clients when it has caught up. Use another member until then.");
        var headline = Health switch
        {
            Health.Good => "Healthy",
            Health.Impaired => "Working, but needs attention",
            _ => "Client requests are being rejected",
        };
        return (headline, DescribeSpareVoters());
    }

    private static Notice ToNotice(MemberProblem problem)
    {
        var kind = problem.GetKind();
        var isOutage = kind.RejectsWrites() || kind is ProblemKind.NoQuorum or ProblemKind.NoLeader or ProblemKind.Removed;
        return new() { Severity = isOutage ? Health.Bad : Health.Impaired, Problem = problem.Description, Remedy = problem.Remedy };
    }

    private bool Has(MemberId member, ProblemKind kind) => status.Problems.Any(problem => problem.Member == member && problem.Is(kind));

    private string DescribeSpareVoters() => (status.SpareVoters, Voters: status.Members.Count(member => !member.IsLearner)) switch
    {
        { SpareVoters: > 1 } => $"The cluster keeps working if {status.SpareVoters} more members fail.",
        { SpareVoters: 1 } => "The cluster keeps working if one more member fails.",
        { Voters: 1 } => "The cluster has one voting member, so it cannot survive a failure. Add two more members.",
        { Voters: 2 } => "The cluster has two voting members and needs both. Add a third one to survive a failure.",
        _ => "If one more member fails, the cluster stops serving clients.",
    };
}
