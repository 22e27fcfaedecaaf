using System.Diagnostics;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.TestKit;

namespace ActorQuorum.Cli.Simulations;

/// <summary>
/// The base class of the scenarios of <c>aq simulate</c>. It runs one deterministic simulation per seed, on all cores in parallel, until
/// one fails. Each run uses one thread, so its result depends only on its seed.
/// </summary>
internal abstract class SeedSweep(SeedRange seeds)
{
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private long _completedSeeds;

    /// <summary>The lowest failed seed so far, or null.</summary>
    public FailedSeed? Failed { get; private set; }

    public long CompletedSeeds => Interlocked.Read(ref _completedSeeds);

    public SeedRange Seeds => seeds;

    /// <summary>The number of simulated seconds per real second.</summary>
    protected double Rate
    {
        get
        {
            lock (Gate) return VirtualTime.TotalSeconds / Math.Max(_clock.Elapsed.TotalSeconds, 0.001);
        }
    }

    /// <summary>The total of the runs, in scenarios that report their <see cref="Rate"/>.</summary>
    protected TimeSpan VirtualTime { get; set; }

    protected Lock Gate { get; } = new();

    /// <summary>Runs a failed seed again, and returns whether it failed again. It must, because a run is deterministic.</summary>
    public static bool FailsAgain(Action run)
    {
        var hasFailed = Catch(run) is not null;
        Console.WriteLine(
            hasFailed ? "the last events:" : "the second run did not fail, so the simulation is not deterministic. This is a bug too");
        return hasFailed;
    }

    public Task SweepAsync(CancellationToken cancellationToken)
    {
        var next = seeds.First - 1;
        var options = new ParallelOptions { CancellationToken = cancellationToken };
        return Task.Run(
            () => Parallel.For(0, Math.Min(Environment.ProcessorCount, seeds.Count), options, _ =>
            {
                while (Failed is null && !cancellationToken.IsCancellationRequested)
                {
                    var seed = Interlocked.Increment(ref next);
                    if (seed > seeds.Last) return;
                    if (Catch(() => Run(seed)) is { } error) RecordFailure(seed, error);
                    Interlocked.Increment(ref _completedSeeds);
                }
            }),
            cancellationToken);
    }

    /// <summary>Prints the totals, and the failed seed if there is one.</summary>
    /// <returns>The exit code.</returns>
    public int Report()
    {
        Summarize();
        if (Failed is not { } failed) return ExitCode.Ok;
        PrintFailure(failed);
        return ExitCode.Failed;
    }

    public abstract void Summarize();

    /// <summary>Prints why a seed has failed, and how to replay it.</summary>
    protected abstract void PrintFailure(FailedSeed failed);

    /// <summary>Runs one seed, and adds its result to the totals while it holds <see cref="Gate"/>.</summary>
    protected abstract void Run(ulong seed);

    private static Exception? Catch(Action run)
    {
        try
        {
            run();
            return null;
        }
        catch (Exception error)
        {
            // Every exception is a failure of the seed.
            return error;
        }
    }

    private void RecordFailure(ulong seed, Exception error)
    {
        lock (Gate)
            if (Failed is null || seed < Failed.Seed)
                Failed = new(seed, error is GuaranteeViolationException ? error.Message : error.ToString());
    }
}

internal sealed record FailedSeed(ulong Seed, string Reason);
