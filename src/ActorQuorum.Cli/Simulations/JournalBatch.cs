using ActorQuorum.Proofs.JournalClusters;
using ActorQuorum.Proofs.JournalOperators;

namespace ActorQuorum.Cli.Simulations;

/// <summary>
/// <c>aq simulate --runs journal</c>: simulates an Akka.Persistence journal that is sharded over several clusters, and prints the totals.
/// Each seed runs two scenarios: one with operator mistakes, and one in which clusters are added.
/// </summary>
internal sealed class JournalBatch(TextWriter? trace, SeedRange seeds) : SeedSweep(seeds)
{
    private static readonly TimeSpan s_duration = TimeSpan.FromSeconds(15);

    private readonly List<JournalCounts> _counts = [];
    private readonly List<OperatorCounts> _operatorCounts = [];

    public override void Summarize()
    {
        Console.WriteLine($"{CompletedSeeds} of {Seeds.Count} seeds ({Seeds.First}..{Seeds.Last}) of a growing journal");
        Console.WriteLine(
            $"reached: {_counts.Sum(run => (long)run.Events)} events, {_counts.Sum(run => run.Moves)} moves, "
            + $"{_counts.Sum(run => run.Interruptions)} interrupted additions, {_counts.Sum(run => run.Erasures)} erasures, "
            + $"{_counts.Sum(run => run.Restores)} restores");
        Console.WriteLine(
            $"with operator mistakes: {_operatorCounts.Sum(run => (long)run.Recoveries)} recoveries, "
            + $"{_operatorCounts.Sum(run => run.Erasures)} erased IDs, {_operatorCounts.Sum(run => run.Imports)} imports, "
            + $"{_operatorCounts.Sum(run => run.Restores)} restored clusters, {_operatorCounts.Sum(run => run.JournalCopies)} copies");
    }

    protected override void PrintFailure(FailedSeed failed)
    {
        Console.WriteLine($"seed {failed.Seed} violated a guarantee of the journal: {failed.Reason}");
        Console.WriteLine($"replay: aq simulate --seed {failed.Seed} --runs journal");
    }

    protected override void Run(ulong seed)
    {
        var operatorRun = new JournalOperatorRun(new() { Seed = seed, Duration = s_duration, Trace = trace });
        operatorRun.Execute();
        lock (Gate) _operatorCounts.Add(operatorRun.Counts);
        var run = new JournalClustersRun(new() { Seed = seed, Duration = s_duration, Trace = trace });
        run.Execute();
        lock (Gate) _counts.Add(run.Counts);
    }
}
