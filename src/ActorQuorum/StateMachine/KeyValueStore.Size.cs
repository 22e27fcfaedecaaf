namespace ActorQuorum.StateMachine;

/// <content>
/// Memory accounting. The leader enforces the quota before it appends a command. The store itself never refuses a command because of
/// the quota, so all nodes apply the same commands and a node can always reload its own state.
/// </content>
internal sealed partial class KeyValueStore
{
    public const int LeaseBytes = 250;

    /// <summary>A compaction must be able to free at least 1/32 of the quota, so that compactions stay infrequent.</summary>
    private const int MinGainDivisor = 32;

    /// <summary>The size limit of the state. Once the state exceeds 75% of the limit, old versions are compacted to make room.</summary>
    public long QuotaBytes { get; init; } = long.MaxValue;

    public long SizeBytes =>
        _index.Sizes.TotalBytes + ((long)_index.Leases.Count * LeaseBytes) + _auth.SizeBytes + _writes.Keys.SizeBytes;

    private long HighWaterBytes => QuotaBytes - (QuotaBytes / 4);

    private bool IsNearQuota => SizeBytes > HighWaterBytes;

    public long FindQuotaCompaction()
    {
        // Do not start another compaction while the previous one is still freeing memory.
        if (!IsNearQuota || _hasVersionsToDrop || _index.Sizes.TotalBytes - _index.Sizes.LatestBytes < QuotaBytes / MinGainDivisor)
            return 0;

        // Puts are refused once the quota is reached, so in that case keep no history at all.
        var keptBytes = SizeBytes >= QuotaBytes ? 0 : Math.Max(0, HighWaterBytes - _index.Sizes.LatestBytes) / 2;
        var revision = _index.History.FindOldestWithin(keptBytes);
        return revision > _compacted.Value ? revision : 0;
    }

    public bool IsFreeing => _hasVersionsToDrop;

    public void FreeMemory()
    {
        if (!IsUnfinished) Drop(DropsPerBatch);
    }
}
