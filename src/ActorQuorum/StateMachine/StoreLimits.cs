using ActorQuorum.Platform;

namespace ActorQuorum.StateMachine;

/// <summary>
/// The size limits and quotas of a <see cref="KeyValueStore"/>. <see cref="StoreSpace"/> compares the store's size with them.
/// </summary>
/// <param name="maxResponseBytes">The largest response. It must be the same on all nodes, so only tests change it.</param>
/// <param name="memory">The budget for responses.</param>
internal sealed class StoreLimits(long maxResponseBytes, MemoryBudget memory)
{
    public long MaxResponseBytes => maxResponseBytes;

    public MemoryBudget Memory => memory;

    /// <summary>The memory limit of the state. Once the state exceeds 75% of a limit, old versions are compacted to free space.</summary>
    public long QuotaBytes { get; set; } = long.MaxValue;

    /// <summary>
    /// Whether an operator has configured the quota. If so, keys in SSTables count too, so that the usage depends only on the content and
    /// not on where it is stored.
    /// </summary>
    public bool IsQuotaFixed { get; set; } = true;

    /// <summary>The limit for the state together with its values on the disk.</summary>
    public long DiskQuotaBytes { get; set; } = long.MaxValue;

    /// <summary>How much the values can grow before the disk is full. Null if it is not known.</summary>
    public long? FreeDiskBytes { get; set; }
}
