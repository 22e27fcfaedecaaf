using System.Diagnostics;
using ActorQuorum.TestKit;
using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.Cli.Simulations;

/// <summary>
/// <c>aq simulate --runs faults</c>: simulates, for each seed, a Raft cluster with random faults, and adds up the coverage counters, such
/// as elections and log truncations.
/// </summary>
internal sealed class SimulationBatch(RunSettings settings, TextWriter? trace, SeedRange seeds) : SeedSweep(seeds)
{
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private TimeSpan _virtualTime;

    public CoverageCounts Coverage { get; } = new();

    public SimulationReport? LastReport { get; private set; }

    /// <summary>The number of simulated seconds per real second.</summary>
    public double Rate
    {
        get
        {
            lock (Gate) return _virtualTime.TotalSeconds / Math.Max(_clock.Elapsed.TotalSeconds, 0.001);
        }
    }

    protected override void Run(ulong seed)
    {
        var report = new SimulationRun(settings.CreateOptions(seed) with { Trace = trace }).Execute();
        lock (Gate)
        {
            Coverage.Add(report.Coverage);
            _virtualTime += report.VirtualTime;
            LastReport = report;
        }
    }
}
