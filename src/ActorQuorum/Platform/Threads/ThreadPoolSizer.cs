namespace ActorQuorum.Platform.Threads;

/// <summary>
/// Lets the thread pool use a single worker while the process is lightly loaded. Only <c>aq</c> does this, because it owns its process.
/// </summary>
/// <remarks>
/// A worker that finds a work item first wakes another worker, in case there are more items. Kestrel handles a call as a chain of short
/// work items, so a lone call would wake about five workers, most of which find nothing. A single worker runs the chain without a switch.
/// <para>All workers return for at least a second, and until the pool is idle, when one of these happens:</para>
/// <list type="bullet">
/// <item>Work begins that may take long (<see cref="ExpectLongWork"/>).</item>
/// <item>A work item has been running from one <see cref="Tick"/> to the next.</item>
/// <item>The process uses most of a core, so that one worker may soon be the bottleneck.</item>
/// </list>
/// </remarks>
/// <param name="time">The clock.</param>
/// <param name="measure">Returns the current use of the pool and the processor.</param>
/// <param name="setWorkers">Sets the number of workers that may run at the same time.</param>
internal sealed class ThreadPoolSizer(TimeProvider time, Func<ThreadPoolUse> measure, Action<int> setWorkers)
{
    private const double MaxCoreShare = 0.7;

    private static readonly TimeSpan s_hold = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private ThreadPoolUse _lastUse = measure();
    private long _lastTickAt = time.GetTimestamp();
    private long _neededAllAt = time.GetTimestamp();
    private bool _isSingle;

    /// <summary>The sizer of this process, or null if the pool belongs to an application.</summary>
    public static ThreadPoolSizer? Process { get; private set; }

    public static void Enable() => Process ??= new(TimeProvider.System, ThreadPoolUse.Measure, SetPoolWorkers);

    /// <summary>Call this before work that may occupy a worker for more than a few milliseconds.</summary>
    public void ExpectLongWork()
    {
        lock (_gate)
        {
            _neededAllAt = time.GetTimestamp();
            if (_isSingle) setWorkers(Environment.ProcessorCount);
            _isSingle = false;
        }
    }

    /// <summary>Call this regularly, from a thread outside the pool.</summary>
    public void Tick()
    {
        lock (_gate)
        {
            var use = measure();
            var isStalled = _lastUse.IsBusy && use.CompletedItems == _lastUse.CompletedItems;
            var isLoaded = use.ProcessorTime - _lastUse.ProcessorTime > time.GetElapsedTime(_lastTickAt) * MaxCoreShare;
            _lastUse = use;
            _lastTickAt = time.GetTimestamp();
            if (isStalled || isLoaded) ExpectLongWork();
            if (_isSingle || use.IsBusy || time.GetElapsedTime(_neededAllAt) < s_hold) return;
            setWorkers(1);
            _isSingle = true;
        }
    }

    /// <summary>Only a maximum lowers the pool's target. It is lifted again, so that the pool can still replace blocked workers.</summary>
    private static void SetPoolWorkers(int workers)
    {
        ThreadPool.GetMinThreads(out _, out var minCompletionThreads);
        ThreadPool.GetMaxThreads(out var maxWorkers, out var maxCompletionThreads);
        ThreadPool.SetMinThreads(workers, minCompletionThreads);
        ThreadPool.SetMaxThreads(workers, maxCompletionThreads);
        ThreadPool.SetMaxThreads(maxWorkers, maxCompletionThreads);
    }
}

/// <summary>What a <see cref="ThreadPoolSizer"/> decides from.</summary>
/// <param name="IsBusy">Whether a worker is running or has been woken.</param>
/// <param name="CompletedItems">The work items that the pool has completed so far.</param>
/// <param name="ProcessorTime">The CPU time that the process has used so far.</param>
internal readonly record struct ThreadPoolUse(bool IsBusy, long CompletedItems, TimeSpan ProcessorTime)
{
    public static ThreadPoolUse Measure()
    {
        ThreadPool.GetMaxThreads(out var maxWorkers, out _);
        ThreadPool.GetAvailableThreads(out var availableWorkers, out _);
        return new(availableWorkers < maxWorkers, ThreadPool.CompletedWorkItemCount, Environment.CpuUsage.TotalTime);
    }
}
