using ActorQuorum.Platform;

namespace ActorQuorum.Server.Watches;

internal sealed record WatchServiceOptions
{
    /// <summary>How often a watch without events gets a progress notification, as in etcd.</summary>
    public TimeSpan ProgressPeriod { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>The size above which a response is split, if the watch requested fragments.</summary>
    public int FragmentBytes { get; init; } = 2 << 20;

    public int MaxWatches { get; init; } = 100_000;

    /// <summary>Lets the watches that read old history enter the thread pool one at a time. All streams share it.</summary>
    public SemaphoreSlim CatchUpGate { get; } = new(1);

    public MemoryBudget EventMemory { get; init; } = MemoryBudget.Unlimited;

    public MemoryBudget WatchMemory { get; init; } = MemoryBudget.Unlimited;
}
