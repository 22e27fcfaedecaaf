namespace ActorQuorum.DataDirectories.EtcdSnapshots;

/// <summary>How a snapshot of etcd is checked, and how much of it is loaded.</summary>
/// <param name="QuotaBytes">The limit for the loaded state. Reading stops as soon as it is exceeded.</param>
internal sealed record EtcdReadOptions(long QuotaBytes)
{
    /// <summary>Whether a missing or wrong hash is accepted. The database in etcd's data directory has none.</summary>
    public bool SkipsHashCheck { get; init; }

    /// <summary>If false, the state is compacted at its current revision.</summary>
    public bool KeepsHistory { get; init; } = true;

    /// <summary>If false, all values are empty. That is enough to check and to count.</summary>
    public bool KeepsValues { get; init; } = true;

    public string DescribeExceededQuota() => KeepsValues
        ? $"its data needs more than the quota of {QuotaBytes} bytes. Raise storage.quota, which is a quarter of the memory by default"
            + (KeepsHistory ? ", or leave out the history with --mark-compacted" : "")
        : $"its keys alone need more than {QuotaBytes} bytes of memory. Use a larger machine";
}
