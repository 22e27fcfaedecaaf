using ActorQuorum.Platform;

namespace ActorQuorum.Server.Watches;

/// <summary>The limits and memory budgets of the <see cref="WatchService"/>.</summary>
internal sealed record WatchServiceOptions
{
    /// <summary>How often a watch without events gets a progress notification, as in etcd.</summary>
    public TimeSpan ProgressPeriod { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>Cancelled when the node begins to stop.</summary>
    public CancellationToken Stopping { get; init; }

    /// <summary>The size above which a response is split, if the watch requested fragments.</summary>
    public int FragmentBytes { get; init; } = 2 << 20;

    /// <summary>The size of a response must fit into an <see cref="int"/>.</summary>
    public int MaxResponseBytes { get; init; } = 2000 << 20;

    /// <summary>The maximum number of watches per stream.</summary>
    public int MaxWatches { get; init; } = 100_000;

    /// <summary>The memory for large events while they are loaded.</summary>
    public MemoryBudget EventMemory { get; init; } = MemoryBudget.Unlimited;

    /// <summary>The memory for keeping large events and shared batches while clients read them.</summary>
    public MemoryBudget SpareMemory { get; init; } = MemoryBudget.Unlimited;

    /// <summary>The memory for the watches themselves, excluding their events.</summary>
    public MemoryBudget WatchMemory { get; init; } = MemoryBudget.Unlimited;
}
