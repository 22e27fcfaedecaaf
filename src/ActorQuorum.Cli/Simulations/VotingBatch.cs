using ActorQuorum.TestKit.Voting;

namespace ActorQuorum.Cli.Simulations;

/// <summary>
/// <c>aq simulate --protocol constant</c>: simulates the broadcast election with random faults for each seed, and prints the totals.
/// </summary>
internal sealed class VotingBatch(VotingSimulationOptions template, string faults, SeedRange seeds) : SeedSweep(seeds)
{
    private readonly VotingCoverage _coverage = new();
    private TimeSpan _maxSettleTime;
    private VotingSimulationReport? _last;

    public string GetReplayCommand(ulong seed) => $"aq simulate --protocol constant --seed {seed} --nodes {template.Nodes} "
        + $"--duration {template.Duration.TotalSeconds} --faults {faults}";

    protected override void Run(ulong seed)
    {
        var report = new VotingSimulationRun(template with { Seed = seed }).Execute();
        lock (Gate)
        {
            _coverage.Add(report.Coverage);
            VirtualTime += report.VirtualTime;
            if (report.SettleTime > _maxSettleTime) _maxSettleTime = report.SettleTime;
            _last = report;
        }
    }

    public override void Summarize()
    {
        Console.WriteLine($"{CompletedSeeds} of {Seeds.Count} seeds ({Seeds.First}..{Seeds.Last}), {Rate:F0} virtual seconds per second");
        Console.WriteLine($"reached: {_coverage.Masterships} masterships, {_coverage.StepDowns} step-downs, "
            + $"{_coverage.LeasesLost} of them by timeout, {_coverage.Formations} formations, "
            + $"{_coverage.FormationSwitches} formation switches, {_coverage.Waits} waits for a majority, "
            + $"{_coverage.MinorityStops} stops in a minority, {_coverage.SplitStops} in a split, "
            + $"{_coverage.Dispatches} dispatched, {_coverage.NamesRefused} rejected because of their name, "
            + $"{_coverage.Faults} faults, {_coverage.Messages} messages; "
            + $"longest time without faults until all nodes agreed: {_maxSettleTime.TotalSeconds:F1} s");
        if (Seeds.Count == 1 && _last is { } report) Console.WriteLine($"trace hash {report.TraceHash:x16} after {report.Steps} steps");
    }

    /// <summary>Runs the failed seed again to print its last events.</summary>
    protected override void PrintFailure(FailedSeed failed)
    {
        Console.WriteLine($"seed {failed.Seed} violated a guarantee: {failed.Reason}");
        var run = new VotingSimulationRun(template with { Seed = failed.Seed, Trace = TextWriter.Null });
        if (FailsAgain(() => run.Execute()))
        {
            foreach (var line in run.LastEvents) Console.WriteLine("  " + line);
            Console.WriteLine(run.Describe());
        }

        Console.WriteLine($"replay: {GetReplayCommand(failed.Seed)}");
    }
}
