using System.Diagnostics;
using ActorQuorum.TestKit;
using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.Cli.Simulations;

/// <summary>Runs many seeds, one per core at a time. Each run uses one thread, so its result depends only on its seed.</summary>
internal sealed class SimulationBatch(RunSettings settings, TextWriter? trace, SeedRange seeds)
{
    private readonly Lock _gate = new();
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private TimeSpan _virtualTime;
    private long _completedSeeds;

    public CoverageCounts Coverage { get; } = new();

    /// <summary>The lowest failed seed so far, or null.</summary>
    public FailedSeed? Failed { get; private set; }

    public long CompletedSeeds => Interlocked.Read(ref _completedSeeds);

    public SimulationReport? LastReport { get; private set; }

    /// <summary>The number of simulated seconds per real second.</summary>
    public double Rate
    {
        get
        {
            lock (_gate) return _virtualTime.TotalSeconds / Math.Max(_clock.Elapsed.TotalSeconds, 0.001);
        }
    }

    /// <summary>Runs all seeds until one fails.</summary>
    public Task RunAsync(CancellationToken cancellationToken) => seeds.RunAsync(RunOne, () => Failed is not null, cancellationToken);

    private void RunOne(ulong seed)
    {
        try
        {
            var report = new SimulationRun(settings.CreateOptions(seed) with { Trace = trace }).Execute();
            lock (_gate)
            {
                Coverage.Add(report.Coverage);
                _virtualTime += report.VirtualTime;
                LastReport = report;
            }
        }
#pragma warning disable CA1031 // Every exception is a failure of this seed.
        catch (Exception error)
#pragma warning restore CA1031
        {
            lock (_gate)
                if (Failed is null || seed < Failed.Seed)
                    Failed = FailedSeed.FromException(seed, error);
        }

        Interlocked.Increment(ref _completedSeeds);
    }
}
