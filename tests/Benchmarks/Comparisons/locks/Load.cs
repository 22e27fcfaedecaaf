using System.Diagnostics;

namespace ActorQuorum.LockBenchmark;

/// <summary>A closed-loop load, in which each caller acquires and releases a lock until the trial ends.</summary>
/// <param name="Name">Selects the load on the command line.</param>
/// <param name="Callers">The number of concurrent callers, which are spread over the store's replicas.</param>
/// <param name="IsShared">Whether all callers contend for one lock. Otherwise each caller has its own.</param>
/// <param name="HoldMs">How long a caller holds the lock.</param>
internal sealed record Load(string Name, int Callers, bool IsShared, int HoldMs = 0)
{
    private static readonly TimeSpan s_acquireTimeout = TimeSpan.FromSeconds(60);

    public static IReadOnlyList<Load> All { get; } =
    [
        new("one-caller", Callers: 1, IsShared: false),
        new("separate-64", Callers: 64, IsShared: false),
        new("shared-8", Callers: 8, IsShared: true),
        new("shared-8-held", Callers: 8, IsShared: true, HoldMs: 5),
        new("shared-64", Callers: 64, IsShared: true),
    ];

    /// <summary>
    /// Runs one trial. An acquisition that completes after the trial's end does not count towards the rate, but its wait is included,
    /// so that a starved caller shows in the longest wait.
    /// </summary>
    public async Task<TrialResult> RunAsync(Store store, TimeSpan duration)
    {
        var clock = Stopwatch.StartNew();
        var holders = 0;
        var callers = await Task.WhenAll(Enumerable.Range(0, Callers).Select(caller => Task.Run(() => RunCallerAsync(caller))));
        var waits = callers.SelectMany(caller => caller.WaitsMs).Order().ToList();
        return new(callers.Sum(caller => caller.Acquisitions) / duration.TotalSeconds, waits[waits.Count / 2], waits[^1]);

        async Task<(List<double> WaitsMs, int Acquisitions)> RunCallerAsync(int caller)
        {
            var waitsMs = new List<double>();
            var acquisitions = 0;
            var distributedLock = store.Replicas[caller % store.Replicas.Count].CreateLock(IsShared ? "shared" : $"own-{caller}");
            while (clock.Elapsed < duration)
            {
                var requestedAt = clock.Elapsed;
                await using var handle = await distributedLock.AcquireAsync(s_acquireTimeout);
                waitsMs.Add((clock.Elapsed - requestedAt).TotalMilliseconds);
                if (clock.Elapsed < duration) acquisitions++;
                if (IsShared && Interlocked.Increment(ref holders) > 1)
                    throw new InvalidOperationException($"{store.Name} granted one lock to two callers");
                if (HoldMs > 0) Thread.Sleep(HoldMs);
                if (IsShared) Interlocked.Decrement(ref holders);
            }

            return (waitsMs, acquisitions);
        }
    }
}

/// <summary>The acquisitions per second in one trial, and how long the callers waited for them.</summary>
internal sealed record TrialResult(double PerSecond, double MedianWaitMs, double LongestWaitMs);
