namespace ActorQuorum.Configuration;

/// <summary>Where a node stores its log.</summary>
public enum StorageKind
{
    /// <summary>A write-ahead log in the data directory.</summary>
    Disk,

    /// <summary>Only in memory. A restarted node has lost its data, and cannot vote until it has caught up.</summary>
    Memory,
}

/// <summary>
/// The settings of the write-ahead log and of the key-value store (<c>storage</c>). A node with a disk keeps large values in value files,
/// and the keys of a large store in index files (an LSM tree).
/// </summary>
public sealed record StorageOptions
{
    /// <summary>The size at which the log starts a new segment (<c>storage.segment-size</c>).</summary>
    public long SegmentSizeBytes { get; init; } = 64L << 20;

    /// <summary>Writes are rejected while the free disk space is below this value (<c>storage.reserve</c>).</summary>
    public long ReserveBytes { get; init; } = 64L << 20;

    /// <summary>
    /// The memory that the key-value store can use before puts are rejected (<c>storage.quota</c>). Null means two fifths of the memory
    /// available to the process, or a quarter for a node without a disk. Values on the disk never count. Keys that have moved to index
    /// files count toward an explicit quota, but not toward the default.
    /// </summary>
    public long? QuotaBytes { get; init; }

    /// <summary>
    /// The size of the whole store, including its values on the disk, at which puts are rejected (<c>storage.disk-quota</c>). Null means
    /// that the disk is the limit.
    /// </summary>
    public long? DiskQuotaBytes { get; init; }

    /// <summary>
    /// The memory for recently used values (<c>storage.cache-size</c>). Null means a sixteenth of the memory available to the process,
    /// but at most 128 MiB.
    /// </summary>
    public long? CacheSizeBytes { get; init; }

    /// <summary>
    /// The size of the memtable, which holds recent changes to keys until they are flushed to index files (<c>storage.index-memory</c>).
    /// Null means 1/32 of the memory available to the process, but at most 32 MiB.
    /// </summary>
    public long? IndexMemoryBytes { get; init; }

    /// <summary>
    /// The rate limit in bytes per second for merging index files and reclaiming space, and separately for verifying checksums
    /// (<c>storage.maintenance-rate</c>).
    /// </summary>
    public long MaintenanceRateBytes { get; init; } = 32L << 20;

    /// <summary>How often the members compare and repair their states (<c>storage.check-interval</c>). Null disables the check.</summary>
    public TimeSpan? CheckInterval { get; init; } = TimeSpan.FromHours(1);

    /// <summary>The size of the largest value that stays in memory. Only tests and the simulator change it.</summary>
    internal int InlineBytes { get; init; } = 64;

    /// <summary>
    /// How many bytes of new values are buffered before they are written to a value file. Only tests and the simulator change it.
    /// </summary>
    internal int ValueBatchBytes { get; init; } = 256 << 10;

    /// <summary>Replaces the default of <see cref="GetOvershootBytes"/>. Only tests and the simulator set it.</summary>
    internal long? OvershootBytes { get; init; }

    /// <summary>How many bytes of the newest log entries are kept in memory. Only tests and the simulator change it.</summary>
    internal long LogMemoryBytes { get; init; } = 8 << 20;

    /// <summary>
    /// The default quota of a node with a disk. The rest of the memory is for requests, for the cache, and for a second copy of the key
    /// index while a received snapshot is installed.
    /// </summary>
    internal static long DefaultQuotaBytes => AvailableBytes / 5 * 2;

    /// <summary>The memory available to the process, which the GC derives from physical memory and any container or heap limit.</summary>
    private static long AvailableBytes => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>The memory limit for the current state and a received snapshot together. Only tests change it.</summary>
    internal long? InstallBytes { get; init; }

    /// <summary>Returns the memory limit that applies while a received snapshot is installed.</summary>
    internal long GetInstallBytes() => InstallBytes ?? AvailableBytes / 2;

    /// <summary>
    /// Returns the memory quota. The default is lower without a disk, because such a node also keeps its log and whole snapshots in memory.
    /// </summary>
    internal long GetQuotaBytes(StorageKind kind) => QuotaBytes ?? (kind == StorageKind.Disk ? DefaultQuotaBytes : AvailableBytes / 4);

    /// <summary>How many bytes of values a watch may load at once: about as much as a store without a disk can hold.</summary>
    internal long GetWatchBytes() => Math.Clamp(QuotaBytes ?? 0, AvailableBytes / 4, AvailableBytes / 2);

    /// <summary>
    /// Returns by how many bytes the commands that are in the log but not yet applied may together exceed the store's quota.
    /// </summary>
    internal long GetOvershootBytes() => OvershootBytes ?? AvailableBytes / 32;

    /// <summary>The size of a block in an index file. Only tests and the simulator change it.</summary>
    internal int IndexBlockBytes { get; init; } = 2 << 10;

    internal long GetIndexMemoryBytes() => IndexMemoryBytes ?? Math.Min(AvailableBytes / 32, 32 << 20);

    internal long GetCacheBytes() => CacheSizeBytes ?? Math.Min(AvailableBytes / 16, 128 << 20);
}
