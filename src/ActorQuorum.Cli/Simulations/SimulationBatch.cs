using System.Diagnostics;
using ActorQuorum.TestKit;
using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.Cli.Simulations;

/// <summary>Runs many seeds, one per core at a time. Each run uses one thread, so its result depends only on its seed.</summary>
internal sealed class SimulationBatch(RunSettings settings, TextWriter? trace, SeedRange seeds)
{
    private readonly Lock _gate = new();
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private TimeSpan _virtual;
    private long _done;

    public CoverageCounts Reached { get; } = new();

    /// <summary>The lowest failed seed so far, or null.</summary>
    public FailedSeed? Failed { get; private set; }

    public long Done => Interlocked.Read(ref _done);

    public SimulationReport? Last { get; private set; }

    /// <summary>The number of simulated seconds per real second.</summary>
    public double Rate
    {
        get
        {
            lock (_gate) return _virtual.TotalSeconds / Math.Max(_clock.Elapsed.TotalSeconds, 0.001);
        }
    }

    /// <summary>Runs all seeds until one fails.</summary>
    public Task RunAsync(CancellationToken cancellationToken) => seeds.RunAsync(RunOne, () => Failed is not null, cancellationToken);

    private void RunOne(ulong seed)
    {
        try
        {
            var report = new SimulationRun(settings.OptionsOf(seed) with { Trace = trace }).Execute();
            lock (_gate)
            {
                Reached.Add(report.Reached);
                _virtual += report.Virtual;
                Last = report;
            }
        }
#pragma warning disable CA1031 // Every exception is a failure of this seed.
        catch (Exception broken)
#pragma warning restore CA1031
        {
            lock (_gate)
                if (Failed is null || seed < Failed.Seed)
                    Failed = FailedSeed.Of(seed, broken);
        }

        Interlocked.Increment(ref _done);
    }
}
