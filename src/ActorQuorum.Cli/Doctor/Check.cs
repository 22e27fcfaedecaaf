namespace ActorQuorum.Cli.Doctor;

/// <summary>A problem that <c>aq doctor</c> has found, with advice on how to fix it.</summary>
internal sealed record Finding(string Problem, string Advice);

/// <summary>The result of one check of <c>aq doctor</c>.</summary>
internal sealed class Check(string name)
{
    public string Name => name;

    /// <summary>
    /// The name of the checked cluster if it is another shard of a journal, or null for the cluster at the command's endpoints.
    /// </summary>
    public string? Cluster { get; set; }

    public string Title => Cluster is null ? name : $"{Cluster}/{name}";

    /// <summary>The measurements. Empty if nothing could be checked.</summary>
    public List<string> Facts { get; } = [];

    public List<Finding> Findings { get; } = [];

    /// <summary>The members that could not be checked, each with the reason.</summary>
    public List<string> Unchecked { get; } = [];

    public string Result => Findings.Count > 0 ? "failed" : Facts.Count > 0 ? "ok" : "skipped";

    public void Fail(string problem, string advice) => Findings.Add(new(problem, advice));
}
