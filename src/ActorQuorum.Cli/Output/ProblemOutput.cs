using System.Text.Json.Nodes;
using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Etcd;

namespace ActorQuorum.Cli.Output;

/// <summary>
/// Merges and formats the problems in members' status responses, for <c>aq status</c> and <c>aq doctor</c>. A problem is a named condition
/// with a remedy, such as a slow disk. etcd reports none.
/// </summary>
internal static class ProblemOutput
{
    /// <summary>
    /// Returns each problem once. Members also relay each other's problems, so a member's own report is preferred as the most recent.
    /// </summary>
    public static StatusProblem[] Merge(IEnumerable<StatusResponse> statuses)
    {
        var all = statuses.ToList();
        var responding = all.Select(status => status.Header.MemberId).ToHashSet();
        return
        [
            .. all.SelectMany(status => status.Problems.Where(
                    problem => problem.Member == status.Header.MemberId || !responding.Contains(problem.Member)))
                .DistinctBy(problem => (problem.Member, problem.Kind))
                .DistinctBy(problem => (problem.Kind, problem.Description)),
        ];
    }

    /// <summary>
    /// Describes how many more voters can fail without losing the quorum, preferring the leader's count. Returns null for etcd.
    /// </summary>
    public static string? DescribeSpareVoters(IEnumerable<StatusResponse> statuses) =>
        statuses.Where(status => status.HasSpareVoters).MaxBy(status => status.IsLeader) is { } best
            ? $"voters that may fail: {best.SpareVoters}"
            : null;

    public static string ToLine(this StatusProblem problem) => $"{problem.Description} {problem.Remedy}";

    public static void AddTo(JsonObject json, StatusResponse status)
    {
        if (status.HasSpareVoters) json["spare_voters"] = status.SpareVoters;
        json["problems"] = status.Problems.ToJson(problem => new JsonObject
        {
            ["member"] = Show.Id(problem.Member),
            ["kind"] = problem.Kind,
            ["description"] = problem.Description,
            ["remedy"] = problem.Remedy,
            ["warning"] = problem.Warning,
        });
    }
}
