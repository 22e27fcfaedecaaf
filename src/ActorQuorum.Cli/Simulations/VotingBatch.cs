using System.Globalization;
using ActorQuorum.TestKit.Voting;

namespace ActorQuorum.Cli.Simulations;

/// <summary>Runs many seeds of the constant election, one per core at a time, until one fails. Then prints the totals.</summary>
internal sealed class VotingBatch(VotingSimulationOptions template, SeedRange seeds)
{
    private readonly Lock _gate = new();
    private readonly VotingCoverage _reached = new();
    private TimeSpan _virtual;
    private TimeSpan _maxSettleTime;
    private long _done;
    private FailedSeed? _failed;
    private VotingSimulationReport? _last;

    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync(CancellationToken cancellationToken)
    {
        var before = DateTime.UtcNow;
        await seeds.RunAsync(RunOne, () => _failed is not null, cancellationToken);
        Summarize((DateTime.UtcNow - before).TotalSeconds);
        if (_failed is not { } failed) return ExitCode.Ok;
        Explain(failed);
        return ExitCode.Failed;
    }

    private void RunOne(ulong seed)
    {
        try
        {
            var report = new VotingSimulationRun(template with { Seed = seed }).Execute();
            lock (_gate)
            {
                _reached.Add(report.Reached);
                _virtual += report.Virtual;
                if (report.SettleTime > _maxSettleTime) _maxSettleTime = report.SettleTime;
                _last = report;
            }
        }
#pragma warning disable CA1031 // Every exception is a failure of this seed.
        catch (Exception broken)
#pragma warning restore CA1031
        {
            lock (_gate)
                if (_failed is null || seed < _failed.Seed)
                    _failed = FailedSeed.Of(seed, broken);
        }

        Interlocked.Increment(ref _done);
    }

    private void Summarize(double seconds)
    {
        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"{_done} of {seeds.Count} seeds ({seeds.First}..{seeds.Last}), "
            + $"{_virtual.TotalSeconds / Math.Max(seconds, 0.001):F0} virtual seconds per second"));
        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"reached: {_reached.Masterships} masterships, {_reached.StepDowns} step-downs, "
            + $"{_reached.LeasesLost} of them by timeout, {_reached.Formations} formations, "
            + $"{_reached.FormationSwitches} switches of the formation, {_reached.Waits} waits for a majority, "
            + $"{_reached.MinorityStops} stops in a minority, {_reached.SplitStops} in a split, "
            + $"{_reached.Dispatches} dispatched, {_reached.NamesRefused} refused because of their name, "
            + $"{_reached.Faults} faults, {_reached.Messages} messages; "
            + $"longest time without faults until all nodes agreed: {_maxSettleTime.TotalSeconds:F1} s"));
        if (seeds.Count == 1 && _last is { } report) Console.WriteLine($"trace hash {report.TraceHash:x16} after {report.Steps} steps");
    }

    /// <summary>Runs the failed seed again to print its last events. The result is the same, because the run is deterministic.</summary>
    private void Explain(FailedSeed failed)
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

        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"replay: aq simulate --protocol constant --seed {failed.Seed} --nodes {template.Nodes} "
            + $"--duration {template.Duration.TotalSeconds}"));
    }
}
