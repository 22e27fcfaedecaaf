using ActorQuorum.Chaos.Faults;
using ActorQuorum.Chaos.Histories;
using ActorQuorum.Chaos.Member;

namespace ActorQuorum.Chaos.Checks;

/// <summary>Applies all checks to the clusters of a run, and counts what happened.</summary>
internal sealed class RunReport
{
    private const double ReleaseAfterSeconds = 40;

    private readonly History[] _histories;
    private readonly WorkCheck[] _work;

    public RunReport(History[] histories)
    {
        _histories = histories;
        _work = [.. histories.Select(history => new WorkCheck(history))];
        Violations =
        [
            .. histories.SelectMany(ClusterCheck.FindSplits),
            .. histories.SelectMany(ClusterCheck.FindCrashes),
            .. _work.SelectMany(check => check.Violations),
            .. All<Stall>().Select(stall => stall.Reason),
        ];
    }

    public IReadOnlyList<string> Violations { get; }

    public void Write(TextWriter output)
    {
        Recovery[] faults = [.. All<Recovery>()];
        foreach (var kind in faults.GroupBy(fault => fault.Kind).OrderBy(kind => kind.Key))
            output.WriteLine($"{kind.Key}: {Describe([.. kind])}");
        output.WriteLine($"faults: {Describe(faults)}");
        output.WriteLine($"quorum lost after a decision: {faults.Count(fault => fault.HasLostQuorumAfterDecision)}");
        output.WriteLine($"members downed and ended: {All<Exit>().Count()}");
        output.WriteLine($"seconds until whole: {Summarize(faults.Select(fault => fault.Time - fault.Healed))}");
        output.WriteLine($"messages handled: {All<Work>().Count()}");
        foreach (var job in _work.SelectMany(check => check.HandOvers).CountBy(GetJobKind).OrderBy(job => job.Key))
            output.WriteLine($"hand-overs of {job.Key}: {job.Value}");
        output.WriteLine($"interrupted messages that finished late: {_work.Sum(check => check.Interrupted.Count)}");
        output.WriteLine($"violations: {Violations.Count}");
        foreach (var violation in Violations) output.WriteLine($"  {violation}");
    }

    private static string GetJobKind(Work work) => Jobs.Entities.Contains(work.Job) ? "entities" : work.Job;

    private static string Describe(Recovery[] faults) =>
        $"{faults.Length} ({faults.Count(fault => fault.Healed - fault.Start > ReleaseAfterSeconds)} over {ReleaseAfterSeconds} s, "
        + $"{faults.Count(fault => fault.Healed - fault.Start >= FaultPlan.MaxSeconds)} of {FaultPlan.MaxSeconds} s)";

    private static string Summarize(IEnumerable<double> values) =>
        values.Order().ToArray() is [_, ..] sorted ? $"median {sorted[sorted.Length / 2]:F0}, maximum {sorted[^1]:F0}" : "none";

    private IEnumerable<T> All<T>()
        where T : Entry => _histories.SelectMany(history => history.All<T>());
}
