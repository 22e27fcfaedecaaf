using System.Diagnostics;

namespace ActorQuorum.Scheduling;

/// <summary>Distinguishes a busy thread pool from a hung one, so that only a hung process releases its locks and its leadership.</summary>
/// <remarks>
/// A queued probe cannot distinguish them, because it waits in both cases. The count of completed work items is not enough either, because
/// the runtime keeps injecting threads into a hung pool, and each new thread completes a few items before it blocks too. Only work done by
/// an established thread (one that is older than 2 seconds) therefore counts as progress. It is detected in two ways:
/// <list type="bullet">
/// <item>Work items complete although no thread was injected recently.</item>
/// <item>A thread that ran an earlier probe timer callback runs another. This covers a busy pool that keeps growing, because the runtime
/// gives a due timer to the next free thread, ahead of the global queue.</item>
/// </list>
/// </remarks>
internal static class PoolProgress
{
    private static readonly TimeSpan s_samplePeriod = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan s_establishedAfter = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan s_samplingTime = TimeSpan.FromSeconds(10);

    private static readonly Lock s_gate = new();
    private static readonly Timer s_probe = CreateProbe();
    private static readonly ITimer s_sampler =
        UrgentTime.Instance.CreateTimer(_ => Sample(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);

    private static (long Completed, int Threads)? s_lastSample;
    private static long s_requestedAt;

    /// <summary>When the pool's thread count last rose, or when sampling began.</summary>
    private static long s_injectedAt;
    private static long? s_progressAt;

    [ThreadStatic]
    private static long? t_firstProbeAt;

    /// <summary>Returns the time since progress was last seen. The pool is only sampled for ten seconds after each call.</summary>
    public static TimeSpan MeasureStall()
    {
        lock (s_gate)
        {
            s_requestedAt = Stopwatch.GetTimestamp();
            if (s_lastSample is null) Sample();
            return s_progressAt is { } timestamp ? Stopwatch.GetElapsedTime(timestamp) : TimeSpan.MaxValue;
        }
    }

    private static Timer CreateProbe()
    {
        using var flow = ExecutionContext.SuppressFlow();
        return new(_ =>
        {
            lock (s_gate) OnCompleted(threadSeenAt: t_firstProbeAt ??= Stopwatch.GetTimestamp());
        });
    }

    private static void Sample()
    {
        lock (s_gate)
        {
            var sample = (Completed: ThreadPool.CompletedWorkItemCount, Threads: ThreadPool.ThreadCount);
            if (s_lastSample is not { } last || sample.Threads > last.Threads) s_injectedAt = Stopwatch.GetTimestamp();
            else if (sample.Completed > last.Completed) OnCompleted(s_injectedAt);
            s_lastSample = Stopwatch.GetElapsedTime(s_requestedAt) < s_samplingTime ? sample : null;
            if (s_lastSample is null) return;

            // Restart the timer, because among several due timers only the one that was started last bypasses the queue.
            s_probe.Change(Timeout.Infinite, Timeout.Infinite);
            s_probe.Change(0, Timeout.Infinite);
            s_sampler.Change(s_samplePeriod, Timeout.InfiniteTimeSpan);
        }
    }

    /// <summary>
    /// Records progress if the thread that completed the work, known to exist since <paramref name="threadSeenAt"/>, is old enough to count
    /// as established.
    /// </summary>
    private static void OnCompleted(long threadSeenAt)
    {
        if (Stopwatch.GetElapsedTime(threadSeenAt) > s_establishedAfter) s_progressAt = Stopwatch.GetTimestamp();
    }
}
