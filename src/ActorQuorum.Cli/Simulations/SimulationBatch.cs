using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.TestKit;
using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.Cli.Simulations;

/// <summary>
/// <c>aq simulate --runs faults</c>: simulates, for each seed, a Raft cluster with random faults, and adds up the coverage counters, such
/// as elections and log truncations.
/// </summary>
internal sealed class SimulationBatch(RunSettings settings, TextWriter? trace, SeedRange seeds) : SeedSweep(seeds)
{
    private readonly CoverageCounts _coverage = new();
    private SimulationReport? _last;

    protected override void Run(ulong seed)
    {
        var report = new SimulationRun(settings.CreateOptions(seed) with { Trace = trace }).Execute();
        lock (Gate)
        {
            _coverage.Add(report.Coverage);
            VirtualTime += report.VirtualTime;
            _last = report;
        }
    }

    public string DescribeProgress() =>
        $"{Rate:F0} virtual s/s, {_coverage.Elections} elections, {_coverage.Truncations} truncations, "
        + $"{_coverage.CrashesMidWrite} crashes mid-write";

    public override void Summarize()
    {
        Console.WriteLine($"{CompletedSeeds} of {Seeds.Count} seeds ({Seeds.First}..{Seeds.Last}), {Rate:F0} virtual seconds per second");
        Console.WriteLine(
            $"reached: {_coverage.Elections} elections, {_coverage.StepDowns} step-downs, {_coverage.Commits} commits, "
            + $"{_coverage.Truncations} truncations, {_coverage.Faults} faults, {_coverage.CrashesMidWrite} crashes mid-write, "
            + $"{_coverage.PartitionsHealed} network faults healed, "
            + $"{_coverage.CleanStops} clean stops, {_coverage.Wipes} disks lost, {_coverage.DamageRefused} corrupt logs rejected, "
            + $"{_coverage.Resets} resets, {_coverage.OldCopies} old copies, {_coverage.Restores} restores, "
            + $"{_coverage.HungDisks} hung disks, {_coverage.DuplicateWrites} retried writes, "
            + $"{_coverage.LateAcknowledgements} late disk acknowledgements, {_coverage.UnneededSnapshots} unneeded snapshots, "
            + $"{_coverage.StaleLeaseDecisions} lease decisions of an earlier term, "
            + $"{_coverage.Solos} nodes that left their cluster, {_coverage.AnsweredAlone} operations served by them, "
            + $"{_coverage.Snapshots} snapshots, {_coverage.Installs} installed, {_coverage.SnapshotsCut} interrupted, "
            + $"{_coverage.ChunksDamaged} chunks corrupted, {_coverage.ChunksMisread} misread, "
            + $"{_coverage.Values.CorruptedFiles} value files corrupted, {_coverage.Values.Repaired} values repaired, "
            + $"{_coverage.Values.InterruptedReclaims} power losses while space was reclaimed, "
            + $"{_coverage.Changes} membership changes, {_coverage.JointChanges} voter changes, {_coverage.Joins} joins, "
            + $"{_coverage.ShrinksToOneVoter} changes to one voter, {_coverage.GrowthsFromOneVoter} from one voter, "
            + $"{_coverage.MinimalQuorums} minimal quorums that served alone, "
            + $"{_coverage.LeasesGranted} leases, {_coverage.KeepAlives} keep-alives, {_coverage.LeasesExpired} leases expired, "
            + $"{_coverage.Answered} operations completed, {_coverage.Unknown} with an unknown outcome");
        if (Seeds.Count == 1 && _last is { } report)
            Console.WriteLine($"trace hash {report.TraceHash:x16} after {report.Steps} steps");
    }

    /// <summary>Runs the failed seed again to print its last events.</summary>
    protected override void PrintFailure(FailedSeed failed)
    {
        Console.WriteLine($"seed {failed.Seed} violated a guarantee: {failed.Reason}");
        var run = new SimulationRun(settings.CreateOptions(failed.Seed) with { Trace = TextWriter.Null });
        if (FailsAgain(() => run.Execute()))
        {
            foreach (var line in run.Cluster.LastEvents) Console.WriteLine("  " + line);
            Console.WriteLine(run.Cluster.Describe());
            WriteHistoryDiagram(run, failed.Seed);
        }

        Console.WriteLine($"replay: {settings.GetReplayCommand(failed.Seed)}");
        Console.WriteLine("To see it in the browser, add --view.");
    }

    /// <summary>Writes an HTML diagram of the client history if that history is not linearizable.</summary>
    private static void WriteHistoryDiagram(SimulationRun run, ulong seed)
    {
        if (run.Linearizability is not { IsLinearizable: false } verdict) return;
        var path = Path.GetFullPath($"history-of-seed-{seed}.html");
        try
        {
            AtomicFile.Write(path, verdict.ToHtml(), isPrivate: false);
            Console.WriteLine($"a diagram of the history: {path}");
        }
        catch (Exception e) when (e.IsIOError)
        {
            Console.WriteLine($"cannot write the diagram of the history to {path}: {e.Message}");
        }
    }
}
