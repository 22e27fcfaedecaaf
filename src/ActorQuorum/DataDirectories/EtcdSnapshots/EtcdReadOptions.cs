using ActorQuorum.Configuration;

namespace ActorQuorum.DataDirectories.EtcdSnapshots;

/// <summary>
/// Options for <see cref="EtcdSnapshotReader"/>: how an etcd snapshot is verified, and how much of it is loaded. Reading stops as soon as a
/// quota is exceeded.
/// </summary>
/// <param name="QuotaBytes">The limit for the state in memory.</param>
internal sealed record EtcdReadOptions(long QuotaBytes)
{
    /// <summary>The limit for the state together with its large values.</summary>
    public long DiskQuotaBytes { get; init; } = long.MaxValue;

    /// <summary>The size of the largest value that is loaded. Larger values stay in the file.</summary>
    public int InlineBytes { get; init; } = new StorageOptions().InlineBytes;

    /// <summary>Whether a missing or wrong hash is accepted. The database in etcd's data directory has none.</summary>
    public bool SkipsHashCheck { get; init; }

    /// <summary>If false, the state is compacted at its current revision.</summary>
    public bool KeepsHistory { get; init; } = true;

    /// <summary>If false, values are loaded as empty, which is enough to verify the file and count its keys.</summary>
    public bool KeepsValues { get; init; } = true;

    /// <summary>Returns the limits of the node that will open the restored data directory, which is always a node with a disk.</summary>
    public static EtcdReadOptions For(StorageOptions storage) => new(storage.GetQuotaBytes(StorageKind.Disk))
    {
        DiskQuotaBytes = storage.DiskQuotaBytes ?? long.MaxValue, InlineBytes = storage.InlineBytes,
    };

    /// <summary>Returns why a state of this size is rejected, or null if it fits.</summary>
    public string? FindExceededQuota(long memoryBytes, long diskBytes)
    {
        if (memoryBytes <= QuotaBytes && memoryBytes + diskBytes <= DiskQuotaBytes) return null;
        if (!KeepsValues) return $"its keys alone need more than {QuotaBytes} bytes of memory. Use a larger machine";
        var problem = memoryBytes > QuotaBytes
            ? $"its keys and small values need more memory than the quota of {QuotaBytes} bytes. "
                + "Raise storage.quota, which is two fifths of the memory by default"
            : $"its data needs more than the disk quota of {DiskQuotaBytes} bytes. Raise storage.disk-quota";
        return KeepsHistory ? $"{problem}, or leave out the history with --mark-compacted" : problem;
    }
}
