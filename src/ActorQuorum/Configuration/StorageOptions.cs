namespace ActorQuorum.Configuration;

/// <summary>Where a node stores its log.</summary>
public enum StorageKind
{
    /// <summary>A write-ahead log in the data directory.</summary>
    Disk,

    /// <summary>Only in memory. A restarted node has lost its data, and cannot vote until it has caught up.</summary>
    Memory,
}

/// <summary>The settings of the write-ahead log and of the store.</summary>
public sealed record StorageOptions
{
    /// <summary>The size at which the log starts a new segment (<c>storage.segment-size</c>).</summary>
    public long SegmentSizeBytes { get; init; } = 64L << 20;

    /// <summary>Writes are refused while the free disk space is below this value (<c>storage.reserve</c>).</summary>
    public long ReserveBytes { get; init; } = 64L << 20;

    /// <summary>
    /// The memory that the key-value store can use before puts are refused (<c>storage.quota</c>). Values on the disk do not count. Null
    /// means two fifths of the memory available to the process, or a quarter for a node without a disk. Keys in index files count
    /// only if the quota is not null.
    /// </summary>
    public long? QuotaBytes { get; init; }

    /// <summary>
    /// The size of the whole store, with its values on the disk, at which puts are refused (<c>storage.disk-quota</c>). Null means that
    /// the disk is the limit.
    /// </summary>
    public long? DiskQuotaBytes { get; init; }

    /// <summary>
    /// The memory for recently used values (<c>storage.cache-size</c>). Null means a sixteenth of the memory available to the process,
    /// but at most 128 MiB.
    /// </summary>
    public long? CacheSizeBytes { get; init; }

    /// <summary>
    /// The memory for recent changes to keys (<c>storage.index-memory</c>). Older ones are in index files. Null means a 32nd of the memory
    /// available to the process, but at most 32 MiB.
    /// </summary>
    public long? IndexMemoryBytes { get; init; }

    /// <summary>The bytes per second for merging and reclaiming, and separately for checks (<c>storage.maintenance-rate</c>).</summary>
    public long MaintenanceRateBytes { get; init; } = 32L << 20;

    /// <summary>How often the members compare and repair their states (<c>storage.check-interval</c>). Null disables the check.</summary>
    public TimeSpan? CheckInterval { get; init; } = TimeSpan.FromHours(1);

    /// <summary>The size of the largest value that stays in memory. Only tests and the simulator change it.</summary>
    internal int InlineBytes { get; init; } = 64;

    /// <summary>The total size at which new values are written. Only tests and the simulator change it.</summary>
    internal int ValueBatchBytes { get; init; } = 256 << 10;

    /// <summary>Replaces the default of <see cref="GetOvershootBytes"/>. Only tests and the simulator set it.</summary>
    internal long? OvershootBytes { get; init; }

    /// <summary>The size of the newest entries, which stay in memory. Only tests and the simulator change it.</summary>
    internal long LogMemoryBytes { get; init; } = 8 << 20;

    /// <summary>
    /// The default quota of a node with a disk. The rest of the memory is for requests, for the cache, and for a second index while a
    /// snapshot is installed.
    /// </summary>
    internal static long DefaultQuotaBytes => AvailableBytes / 5 * 2;

    /// <summary>The GC derives this from physical memory and any container or heap limit.</summary>
    private static long AvailableBytes => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>The memory for the current state and a received one together. Only tests change it.</summary>
    internal long? InstallBytes { get; init; }

    internal long GetInstallBytes() => InstallBytes ?? AvailableBytes / 2;

    /// <summary>A node without a disk also needs memory for its log and for whole snapshots.</summary>
    internal long GetQuotaBytes(StorageKind kind) => QuotaBytes ?? (kind == StorageKind.Disk ? DefaultQuotaBytes : AvailableBytes / 4);

    /// <summary>How many bytes of values a watch may load at once: about as much as a store without a disk can hold.</summary>
    internal long GetWatchBytes() => Math.Clamp(QuotaBytes ?? 0, AvailableBytes / 4, AvailableBytes / 2);

    /// <summary>How far the commands that are in the log together can take the store beyond its quota.</summary>
    internal long GetOvershootBytes() => OvershootBytes ?? AvailableBytes / 32;

    /// <summary>The size of a block in an index file. Only tests and the simulator change it.</summary>
    internal int IndexBlockBytes { get; init; } = 2 << 10;

    internal long GetIndexMemoryBytes() => IndexMemoryBytes ?? Math.Min(AvailableBytes / 32, 32 << 20);

    internal long GetCacheBytes() => CacheSizeBytes ?? Math.Min(AvailableBytes / 16, 128 << 20);
}
