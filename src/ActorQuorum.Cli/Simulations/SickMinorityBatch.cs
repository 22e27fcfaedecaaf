using ActorQuorum.Proofs.SickMinorities;

namespace ActorQuorum.Cli.Simulations;

/// <summary>
/// <c>aq simulate --runs sick</c>: simulates, for each seed, a cluster in which a minority of the members has lasting disk faults, and
/// prints the totals.
/// </summary>
internal sealed class SickMinorityBatch(TextWriter? trace, SeedRange seeds) : SeedSweep(seeds)
{
    private readonly SortedDictionary<Degradation, int> _counts = [];

    public override void Summarize()
    {
        Console.WriteLine($"{CompletedSeeds} of {Seeds.Count} seeds ({Seeds.First}..{Seeds.Last}) with a sick minority");
        Console.WriteLine($"reached: {string.Join(", ", _counts.Select(count => $"{count.Value} x {count.Key}"))}");
    }

    protected override void PrintFailure(FailedSeed failed)
    {
        Console.WriteLine($"seed {failed.Seed} violated a guarantee: {failed.Reason}");
        Console.WriteLine($"replay: aq simulate --seed {failed.Seed} --runs sick");
    }

    protected override void Run(ulong seed)
    {
        var run = new DegradedMinorityRun(new() { Seed = seed, Trace = trace });
        run.Execute();
        lock (Gate)
        {
            foreach (var degradation in run.Degradations) _counts[degradation] = _counts.GetValueOrDefault(degradation) + 1;
        }
    }
}
