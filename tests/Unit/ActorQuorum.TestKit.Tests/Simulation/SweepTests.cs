using System.Runtime.CompilerServices;
using ActorQuorum.TestKit.Faults;
using ActorQuorum.TestKit.Invariants;
using ActorQuorum.TestKit.Programs;
using Xunit.Abstractions;

namespace ActorQuorum.TestKit.Tests.Simulation;

/// <summary>
/// The one sweep of all guarantees under all faults. Each seed turns on other features. Seeds are added until the runs have reached
/// everything in <see cref="FindMissed"/>, so a new feature needs an option and a line there, not a sweep of its own.
/// </summary>
public sealed class SweepTests(ITestOutputHelper output)
{
    private const int MinSeeds = 20;
    private const int MaxSeeds = 200;

    private readonly CoverageCounts _counts = new();
    private readonly HolderCounts _holders = new();
    private readonly HashSet<FaultKind> _faults = [];
    private int _compactedByClients;
    private int _compactedByNodes;

    [Fact]
    [Trait("Row", "CO-8")]
    [Trait("Length", "long")]
    public void All_guarantees_hold_under_all_faults_and_each_effect_is_reached()
    {
        for (var seed = 1; seed <= MinSeeds || (seed <= MaxSeeds && FindMissed().Any()); seed++)
        {
            output.WriteLine($"seed {seed}; not reached yet: {string.Join(", ", FindMissed())}");
            Run(ChooseOptions(seed));
        }

        FindMissed().ShouldBeEmpty();
    }

    private static SimulationOptions ChooseOptions(int seed)
    {
        var random = new Random(seed);
        bool InOneOf(int runs) => random.Next(runs) == 0;
        return new()
        {
            Seed = (ulong)seed, Nodes = 1 + (seed % 5), Duration = TimeSpan.FromSeconds(15), Changes = seed % 2 == 0,
            Snapshots = !InOneOf(3), Leases = !InOneOf(3), Compacts = InOneOf(2), CompactsItself = InOneOf(3), Upgrades = InOneOf(4),
        };
    }

    private void Run(SimulationOptions options)
    {
        var run = new SimulationRun(options);
        var counts = run.Execute().Coverage;
        counts.Commits.ShouldBeGreaterThan(0);
        run.Cluster.Nodes.ShouldAllBe(each => each.SoloNode == null, "after the faults, all nodes are in the original cluster");
        _counts.Add(counts);
        _faults.UnionWith(run.Faults);
        Counters.Add(_holders, run.Programs.Locks.GetCounts(LockWorkload.LockName));
        var node = run.Cluster.Members[0];
        if (options is { Compacts: true, CompactsItself: false } && node.CompactedRevision > node.Revision / 4) _compactedByClients++;
        if (options is { Compacts: false, CompactsItself: true } && node.CompactedRevision > 0) _compactedByNodes++;
    }

    private IEnumerable<string> FindMissed() => new[]
    {
        Need(_faults.Count, Nemesis.All.Length), Need(_counts.Elections, 30), Need(_counts.StepDowns), Need(_counts.Truncations),
        Need(_counts.CrashesMidWrite), Need(_counts.PartitionsHealed), Need(_counts.CleanStops), Need(_counts.Unknown),
        Need(_counts.Wipes), Need(_counts.DamageRefused), Need(_counts.Repairs),
        Need(_counts.Solos, 4), Need(_counts.AnsweredAlone, 101), Need(_counts.Resets - _counts.Solos),
        Need(_counts.Snapshots), Need(_counts.Installs), Need(_counts.SnapshotsCut), Need(_counts.ChunksDamaged),
        Need(_counts.ChunksMisread), Need(_compactedByClients, 7), Need(_compactedByNodes, 3),
        Need(_counts.Changes, 60), Need(_counts.JointChanges, 10), Need(_counts.JointElections, 4), Need(_counts.Joins, 10),
        Need(_counts.AnsweredByNewcomers, 500), Need(_counts.ShrinksToOneVoter, 3), Need(_counts.GrowthsFromOneVoter, 3),
        Need(_counts.MinimalQuorums, 10), Need(_counts.OldCopies, 3), Need(_counts.FormerSoleVoters),
        Need(_counts.Installations), Need(_counts.UpgradesNeeded), Need(_counts.ReleasesTooOld),
        Need(_counts.KeepAlives, 250), Need(_counts.LeasesExpired, 100), Need(_counts.LocksTaken, 100),
        Need(_holders.Changed, 50), Need(_holders.Lost, 5), Need(_holders.Paused), Need(_holders.ReplacedWhilePaused),
        Need(_holders.Evicted),
    }.OfType<string>();

    private static string? Need(long count, long least = 1, [CallerArgumentExpression(nameof(count))] string name = "") =>
        count < least ? $"{name} ({count} of {least})" : null;
}
