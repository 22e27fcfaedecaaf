using ActorQuorum.Configuration;
using ActorQuorum.Core;

namespace ActorQuorum.TestKit;

/// <summary>
/// Derives the node settings of a <see cref="SimulationRun"/> from its seed, so that different seeds exercise different code paths.
/// </summary>
/// <remarks>
/// The sizes are far below the production defaults, so that a short run reaches segment rollover, snapshots and compaction. The hexadecimal
/// constants are arbitrary salts: each one gives a setting its own random stream, so that adding a setting does not change the others. Most
/// sizes are a minimum that is doubled a random number of times, fewer than the matching <c>Doublings</c> constant. A <c>SeedsPer</c>
/// constant of N enables a feature for one seed in N.
/// </remarks>
internal static class RandomSettings
{
    private const long MinSegmentBytes = 16 << 10;
    private const int SegmentDoublings = 8;
    private const long TinySegmentBytes = 1 << 10;
    private const int SeedsPerTinySegments = 4;
    private const int ShortSessionSeconds = 4;
    private const int MaxSmallBytes = 500;
    private const int MaxSmallWindow = 8;
    private const long MinCatchUpRateBytes = 8 << 10;
    private const int CatchUpRateDoublings = 8;
    private const int MinEntries = 20;
    private const int EntriesDoublings = 6;
    private const int MaxTrailing = 60;
    private const int SmallBatch = 20;
    private const int HeldDoublings = 10;
    private const int RateDoublings = 10;
    private const int MinRevisions = 10;
    private const int RevisionRange = 300;
    private const int MinChunkBytes = 128;
    private const int ChunkDoublings = 6;
    private const int SeedsPerValueFiles = 3;
    private const int SeedsPerPriorities = 3;
    private const long MinIndexMemoryBytes = 2 << 10;
    private const int MinBlockBytes = 64;
    private const int MinIndexBatchBytes = 256;
    private const int MaxInlineBytes = 16;
    private const int MinBatchBytes = 16;
    private const int BatchDoublings = 6;
    private const int FileDoublings = 4;
    private const int LogMemoryDoublings = 15;
    private const long MinCacheBytes = 2 << 10;
    private const int CacheDoublings = 4;
    private const long MinMaintenanceRateBytes = 256 << 10;
    private const int MaintenanceRateDoublings = 5;
    private const long SmallReserveBytes = 4 << 10;

    /// <summary>
    /// Chooses random limits.
    /// <list type="bullet">
    /// <item>Log segments are small enough that most runs need several, and sometimes so small that a truncation reaches into an earlier
    /// segment.</item>
    /// <item>The catch-up rate is low enough to throttle followers.</item>
    /// <item>In half of the seeds, write sessions and idempotency keys, which deduplicate retries, expire within the run.</item>
    /// <item>Half of the seeds replicate and apply entries in small batches, because with the defaults one message would hold the whole log
    /// of such a short run.</item>
    /// </list>
    /// </summary>
    public static Func<NodeOptions, NodeOptions> ChooseLimits(ulong seed)
    {
        var random = new SplitMix64(seed ^ 0x51A1_1E57);
        var segmentSizeBytes = MinSegmentBytes * random.PickPowerOfTwo(SegmentDoublings);
        if (new SplitMix64(seed ^ 0x7157_5E65).OneIn(SeedsPerTinySegments)) segmentSizeBytes = TinySegmentBytes;
        var rateBytes = MinCatchUpRateBytes * new SplitMix64(seed ^ 0xCA7C_0ADB).PickPowerOfTwo(CatchUpRateDoublings);
        var sessionTime = TimeSpan.FromSeconds(new SplitMix64(seed ^ 0x5E55_1075).OneIn(2) ? ShortSessionSeconds : 600);
        NodeOptions WithSegments(NodeOptions node) => node with
        {
            Log = node.Log with { SegmentSizeBytes = segmentSizeBytes },
            Limits = node.Limits with
            {
                CatchUpRateBytes = rateBytes, WriteSessionTime = sessionTime, IdempotencyKeyTime = 2 * sessionTime,
            },
        };
        if (random.OneIn(2)) return WithSegments;
        var sizeBytes = 1 + (int)random.Below(MaxSmallBytes);
        var window = 1 + (int)random.Below(MaxSmallWindow);
        var applyWindow = 1 + (int)random.Below(MaxSmallWindow);
        return node => WithSegments(node) with
        {
            Limits = WithSegments(node).Limits with { AppendSizeBytes = sizeBytes, AppendWindow = window, ApplyWindow = applyWindow },
        };
    }

    /// <summary>
    /// Chooses random settings that make snapshots frequent. Often so few entries are retained that a node needs a snapshot after
    /// a short outage. Sometimes the log is compacted again during the transfer, so that the node needs a second snapshot.
    /// </summary>
    public static SnapshotOptions ChooseSnapshots(ulong seed)
    {
        var random = new SplitMix64(seed ^ 0x5A4B_5407);
        return new()
        {
            Entries = MinEntries * random.PickPowerOfTwo(EntriesDoublings),
            SizeBytes = MinSegmentBytes * random.PickPowerOfTwo(SegmentDoublings),
            TrailingEntries = (int)random.Below(MaxTrailing),
            RateBytes = MinSegmentBytes * random.PickPowerOfTwo(RateDoublings),
            ChunkSizeBytes = MinChunkBytes * random.PickPowerOfTwo(ChunkDoublings),
            HeldEntries = SmallBatch * random.PickPowerOfTwo(HeldDoublings),
        };
    }

    /// <summary>Chooses the number of initial members.</summary>
    public static int ChooseNodes(ulong seed) => new SplitMix64(seed ^ 0x40DE_5123).Pick(1, 2, 2, 3, 4, 5, 5, 5);

    /// <summary>Returns the election priority for a node's name, or null for two thirds of the seeds.</summary>
    public static Func<string, int>? ChoosePriorities(ulong seed)
    {
        // The duplicates make ties likely. Each node's pick is a hash of the seed and the node's name.
        int[] priorities = [0, 1, 1, 5, 5, 9];
        return new SplitMix64(seed ^ 0x9210_2177).OneIn(SeedsPerPriorities)
            ? name => priorities[new SplitMix64(name.Aggregate(seed, (mixed, letter) => (mixed * 31) + letter)).Below(priorities.Length)]
            : null;
    }

    /// <summary>Lowers the thresholds that only a heavy load would otherwise reach.</summary>
    public static LimitOptions ChooseThresholds(ulong seed, LimitOptions limits)
    {
        var random = new SplitMix64(seed ^ 0x7423_5401);
        return limits with
        {
            ManyLeases = random.PickPowerOfTwo(5),
            GroupCommitCommands = 2 * random.PickPowerOfTwo(5),
            BatchPuts = 2 * random.PickPowerOfTwo(3),
            PendingSizeBytes = 512 * random.PickPowerOfTwo(16),
        };
    }

    /// <summary>Whether the nodes of this seed store values in files instead of only in memory.</summary>
    public static bool UsesValueFiles(ulong seed) => new SplitMix64(seed ^ 0x7A1F_11E5).OneIn(SeedsPerValueFiles);

    /// <summary>
    /// Shrinks the storage limits, so that even the small values of a run are moved to value files and log entries are read back from disk.
    /// Half of the seeds have no cache, and half have a disk reserve so small that values are still written when the disk is nearly full.
    /// </summary>
    public static StorageOptions ChooseValueFiles(ulong seed, StorageOptions storage)
    {
        var random = new SplitMix64(seed ^ 0x7A1F_0B75);
        return storage with
        {
            InlineBytes = (int)random.Below(MaxInlineBytes),
            ValueBatchBytes = MinBatchBytes * random.PickPowerOfTwo(BatchDoublings),
            SegmentSizeBytes = TinySegmentBytes * random.PickPowerOfTwo(FileDoublings),
            LogMemoryBytes = random.PickPowerOfTwo(LogMemoryDoublings),
            CacheSizeBytes = random.OneIn(2) ? 0 : MinCacheBytes * random.PickPowerOfTwo(CacheDoublings),
            MaintenanceRateBytes = MinMaintenanceRateBytes * random.PickPowerOfTwo(MaintenanceRateDoublings),
            ReserveBytes = random.OneIn(2) ? SmallReserveBytes : storage.ReserveBytes,
        };
    }

    /// <summary>Whether the nodes of this seed store the key index on disk, provided that they use value files.</summary>
    public static bool UsesIndexFiles(ulong seed) => new SplitMix64(seed ^ 0x1DE8_F11E).OneIn(2);

    /// <summary>
    /// Shrinks the limits of the on-disk key index (an LSM tree), so that the memtable is flushed to an SSTable every 10 to 100 changes and
    /// each SSTable has several levels of blocks.
    /// </summary>
    public static StorageOptions ChooseIndexFiles(ulong seed, StorageOptions storage)
    {
        var random = new SplitMix64(seed ^ 0x1DE8_0B75);
        return storage with
        {
            IndexMemoryBytes = MinIndexMemoryBytes * random.PickPowerOfTwo(FileDoublings),
            IndexBlockBytes = MinBlockBytes * random.PickPowerOfTwo(FileDoublings),
            ValueBatchBytes = Math.Max(storage.ValueBatchBytes, MinIndexBatchBytes),
        };
    }

    /// <summary>Chooses random settings for automatic compaction, or null to leave compaction to the clients.</summary>
    public static CompactionOptions? ChooseCompaction(ulong seed)
    {
        var random = new SplitMix64(seed ^ 0xC03F_AC70);
        return random.Below(3) switch
        {
            0 => null,
            1 => new() { MaxAge = random.Between(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(8)) },
            _ => new() { MaxAge = null, MaxRevisions = MinRevisions + (int)random.Below(RevisionRange) },
        };
    }
}
