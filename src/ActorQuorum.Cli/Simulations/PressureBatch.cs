using ActorQuorum.Proofs.Pressure;

namespace ActorQuorum.Cli.Simulations;

/// <summary>
/// <c>aq simulate --runs pressure</c>: simulates, for each seed, a Raft cluster with small disks under a random load that exhausts its
/// space, and prints the totals.
/// </summary>
internal sealed class PressureBatch(TextWriter? trace, SeedRange seeds) : SeedSweep(seeds)
{
    private readonly Dictionary<PressureEvent, long> _counts = Enum.GetValues<PressureEvent>().ToDictionary(kind => kind, _ => 0L);
    private PressureRun? _last;

    public static string GetReplayCommand(ulong seed) =>
        $"aq simulate --seed {seed} --runs pressure";

    protected override void Run(ulong seed)
    {
        var run = new PressureRun(new() { Seed = seed, Trace = trace, IsHarsh = true });
        run.Execute();
        lock (Gate)
        {
            foreach (var (kind, count) in run.Counts) _counts[kind] += count;
            _last = run;
        }
    }

    /// <summary>Runs the failed seed again to print its last events.</summary>
    protected override void PrintFailure(FailedSeed failed)
    {
        Console.WriteLine($"seed {failed.Seed} violated a guarantee under pressure: {failed.Reason}");
        var run = new PressureRun(new() { Seed = failed.Seed, Trace = TextWriter.Null, IsHarsh = true });
        if (FailsAgain(run.Execute))
        {
            foreach (var line in run.Cluster.LastEvents) Console.WriteLine("  " + line);
            Console.WriteLine(run.Cluster.Describe());
        }

        Console.WriteLine($"replay: {GetReplayCommand(failed.Seed)}");
    }

    public override void Summarize()
    {
        Console.WriteLine($"{CompletedSeeds} of {Seeds.Count} seeds ({Seeds.First}..{Seeds.Last}) under pressure");
        Console.WriteLine(
            $"reached: {_counts[PressureEvent.AcceptedWrite]} writes, {_counts[PressureEvent.RefusedWrite]} rejected for lack of space, "
            + $"{_counts[PressureEvent.FullStore]} full stores, {_counts[PressureEvent.Delete]} deletes, "
            + $"{_counts[PressureEvent.JournalDelete]} deletes of events, {_counts[PressureEvent.LargeLeaseEnd]} large leases ended, "
            + $"{_counts[PressureEvent.NewLock]} locks taken, {_counts[PressureEvent.WatchedChange]} changes watched, "
            + $"{_counts[PressureEvent.CompactedWatch]} watches compacted, {_counts[PressureEvent.AccountCheck]} space accounting checks, "
            + $"{_counts[PressureEvent.SharedDisk]} disks filled by others, {_counts[PressureEvent.Crash]} crashes, "
            + $"{_counts[PressureEvent.DamagedIndex]} index files corrupted");
        if (Seeds.Count > 1 || _last is not { } run) return;
        Console.WriteLine($"shape: {run.Shape}");
        Console.WriteLine($"under pressure, trace hash {run.Cluster.TraceHash:x16} after {run.Cluster.Steps} steps");
    }
}
