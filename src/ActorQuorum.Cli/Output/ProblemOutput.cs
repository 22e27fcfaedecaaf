using System.Text.Json;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Etcd;

namespace ActorQuorum.Cli.Output;

/// <summary>Shows the problems that members report. etcd and releases before 0.7.0 report none.</summary>
internal static class ProblemOutput
{
    /// <summary>Returns each problem once. Members repeat each other's problems, but a member's own report is the newest.</summary>
    public static StatusProblem[] Merge(IEnumerable<StatusResponse> statuses)
    {
        var all = statuses.ToList();
        var answered = all.Select(status => status.Header.MemberId).ToHashSet();
        return
        [
            .. all.SelectMany(status => status.Problems.Where(
                    problem => problem.Member == status.Header.MemberId || !answered.Contains(problem.Member)))
                .DistinctBy(problem => (problem.Member, problem.Kind))
                .DistinctBy(problem => (problem.Kind, problem.Description)),
        ];
    }

    /// <summary>Prefers the leader's count. Returns null for etcd and for releases before 0.12.0.</summary>
    public static string? DescribeSpareVoters(IEnumerable<StatusResponse> statuses) =>
        statuses.Where(status => status.HasSpareVoters).MaxBy(status => status.Leader == status.Header.MemberId) is { } best
            ? $"voters that may fail: {best.SpareVoters}"
            : null;

    public static string ToLine(this StatusProblem problem) => $"{problem.Description} {problem.Remedy}";

    public static void Write(Utf8JsonWriter json, StatusResponse status)
    {
        if (status.HasSpareVoters) json.WriteNumber("spare_voters", status.SpareVoters);
        json.WritePropertyName("problems");
        json.WriteObjects(status.Problems, problem =>
        {
            json.WriteString("member", Show.Id(problem.Member));
            json.WriteString("kind", problem.Kind);
            json.WriteString("description", problem.Description);
            json.WriteString("remedy", problem.Remedy);
            json.WriteBoolean("warning", problem.Warning);
        });
    }
}
