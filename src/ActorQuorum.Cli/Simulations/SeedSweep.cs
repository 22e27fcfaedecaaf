using ActorQuorum.TestKit;

namespace ActorQuorum.Cli.Simulations;

/// <summary>
/// The base class of the scenarios of <c>aq simulate</c>. It runs one deterministic simulation per seed, on all cores in parallel, until
/// one fails. Each run uses one thread, so its result depends only on its seed.
/// </summary>
internal abstract class SeedSweep(SeedRange seeds)
{
    private long _completedSeeds;

    /// <summary>The lowest failed seed so far, or null.</summary>
    public FailedSeed? Failed { get; private set; }

    public long CompletedSeeds => Interlocked.Read(ref _completedSeeds);

    protected SeedRange Seeds => seeds;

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

    /// <summary>Runs one seed, and adds its result to the totals while it holds <see cref="Gate"/>.</summary>
    protected abstract void Run(ulong seed);

    private static Exception? Catch(Action run)
    {
        try
        {
            run();
            return null;
        }
#pragma warning disable CA1031 // Every exception is a failure of the seed.
        catch (Exception error)
#pragma warning restore CA1031
        {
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
