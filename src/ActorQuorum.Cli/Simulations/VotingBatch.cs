using System.Globalization;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.TestKit.Voting;

namespace ActorQuorum.Cli.Simulations;

/// <summary>Runs many seeds of the constant election, one per core at a time, until one fails. Then prints the totals.</summary>
internal sealed class VotingBatch(VotingSimulationOptions template, string faults, SeedRange seeds)
{
    private readonly Lock _gate = new();
    private readonly VotingCoverage _coverage = new();
    private TimeSpan _virtualTime;
    private TimeSpan _maxSettleTime;
    private long _completedSeeds;
    private FailedSeed? _failed;
    private VotingSimulationReport? _last;

    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync(CancellationToken cancellationToken)
    {
        var before = DateTime.UtcNow;
        await seeds.RunAsync(RunOne, () => _failed is not null, cancellationToken);
        Summarize((DateTime.UtcNow - before).TotalSeconds);
        if (_failed is not { } failed) return ExitCode.Ok;
        PrintFailure(failed);
        return ExitCode.Failed;
    }

    public string GetReplayCommand(ulong seed) => string.Create(
        CultureInfo.InvariantCulture,
        $"aq simulate --protocol constant --seed {seed} --nodes {template.Nodes} "
        + $"--duration {template.Duration.TotalSeconds} --faults {faults}");

    private void RunOne(ulong seed)
    {
        try
        {
            var report = new VotingSimulationRun(template with { Seed = seed }).Execute();
            lock (_gate)
            {
                _coverage.Add(report.Coverage);
                _virtualTime += report.VirtualTime;
                if (report.SettleTime > _maxSettleTime) _maxSettleTime = report.SettleTime;
                _last = report;
            }
        }
#pragma warning disable CA1031 // Every exception is a failure of this seed.
        catch (Exception error)
#pragma warning restore CA1031
        {
            lock (_gate)
                if (_failed is null || seed < _failed.Seed)
                    _failed = FailedSeed.FromException(seed, error);
        }

        Interlocked.Increment(ref _completedSeeds);
    }

    private void Summarize(double seconds)
    {
        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"{_completedSeeds} of {seeds.Count} seeds ({seeds.First}..{seeds.Last}), "
            + $"{_virtualTime.TotalSeconds / Math.Max(seconds, 0.001):F0} virtual seconds per second"));
        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"reached: {_coverage.Masterships} masterships, {_coverage.StepDowns} step-downs, "
            + $"{_coverage.LeasesLost} of them by timeout, {_coverage.Formations} formations, "
            + $"{_coverage.FormationSwitches} formation switches, {_coverage.Waits} waits for a majority, "
            + $"{_coverage.MinorityStops} stops in a minority, {_coverage.SplitStops} in a split, "
            + $"{_coverage.Dispatches} dispatched, {_coverage.NamesRefused} refused because of their name, "
            + $"{_coverage.Faults} faults, {_coverage.Messages} messages; "
            + $"longest time without faults until all nodes agreed: {_maxSettleTime.TotalSeconds:F1} s"));
        if (seeds.Count == 1 && _last is { } report) Console.WriteLine($"trace hash {report.TraceHash:x16} after {report.Steps} steps");
    }

    /// <summary>Runs the failed seed again to print its last events. The result is the same, because the run is deterministic.</summary>
    private void PrintFailure(FailedSeed failed)
    {
        Console.WriteLine($"seed {failed.Seed} violated a guarantee: {failed.Reason}");
        var run = new VotingSimulationRun(template with { Seed = failed.Seed, Trace = TextWriter.Null });
        try
        {
            run.Execute();
            Console.WriteLine("the second run did not fail, so the simulation is not deterministic. This is a bug too");
        }
#pragma warning disable CA1031 // The same failure again. Only the events before it matter.
        catch (Exception)
#pragma warning restore CA1031
        {
            Console.WriteLine("the last events:");
            foreach (var line in run.LastEvents) Console.WriteLine("  " + line);
            Console.WriteLine(run.Describe());
        }

        Console.WriteLine($"replay: {GetReplayCommand(failed.Seed)}");
    }
}
