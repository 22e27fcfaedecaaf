namespace ActorQuorum.Configuration;

/// <summary>Where a node stores its log.</summary>
public enum StorageKind
{
    /// <summary>A write-ahead log in the data directory.</summary>
    Disk,

    /// <summary>Only in memory. A restarted node has lost its data, and cannot vote until it has caught up.</summary>
    Memory,
}

/// <summary>The settings of the write-ahead log.</summary>
public sealed record StorageOptions
{
    /// <summary>The size at which the log starts a new segment (<c>storage.segment-size</c>).</summary>
    public long SegmentSizeBytes { get; init; } = 64L << 20;

    /// <summary>Writes are refused while the free disk space is below this value (<c>storage.reserve</c>).</summary>
    public long ReserveBytes { get; init; } = 64L << 20;

    /// <summary>
    /// The memory that the key-value store can use before puts are refused (<c>storage.quota</c>). Null means a quarter of the memory
    /// available to the process.
    /// </summary>
    public long? QuotaBytes { get; init; }

    /// <summary>How often the members compare and repair their states (<c>storage.check-interval</c>). Null disables the check.</summary>
    public TimeSpan? CheckInterval { get; init; } = TimeSpan.FromHours(1);

    /// <summary>
    /// A quarter of the memory available to the process, which the GC derives from physical memory and any container or heap limit.
    /// The rest is for the log, for requests, and for a second copy of the state while a snapshot is installed.
    /// </summary>
    internal static long DefaultQuotaBytes => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 4;
}
