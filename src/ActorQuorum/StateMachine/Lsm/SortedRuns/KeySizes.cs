using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Lsm.SortedRuns;

/// <summary>
/// The logical size of the key index, which is updated with each edit and compared with the quotas. Keys in SSTables count as if they were
/// in memory, so the size does not depend on how a member has merged its files.
/// </summary>
/// <param name="TotalBytes">The memory for all keys and all their versions.</param>
/// <param name="LatestBytes">The memory for the live keys and their newest versions, which a compaction cannot free.</param>
internal readonly record struct KeySizes(long TotalBytes, long LatestBytes)
{
    // SSTables store sums that include the next four constants, so changing one requires a new file format.

    /// <summary>The overhead per key: the array header and the slot in the tree.</summary>
    private const int KeyBytes = 50;

    /// <summary>The overhead per version: the object and its slot in the history.</summary>
    private const int VersionBytes = 96;

    /// <summary>The overhead of a value in memory, beyond that of a reference to the disk.</summary>
    private const int ArrayBytes = 14;

    /// <summary>The additional overhead of a version that has a lease.</summary>
    private const int LeasedKeyBytes = 70;

    /// <summary>A typical upper bound for the overhead of a version in a file or a transfer.</summary>
    private const int RowBytes = 32;

    /// <summary>Values of this size or more belong on the disk. Zero if all values stay in memory.</summary>
    public int MinDiskBytes { get; init; }

    /// <summary>The size of all values that belong on the disk, whether or not they have been written yet.</summary>
    public long DiskBytes { get; init; }

    /// <summary>The part of <see cref="DiskBytes"/> that a compaction cannot free.</summary>
    public long LatestDiskBytes { get; init; }

    /// <summary>The part that a compaction can free.</summary>
    public StoredBytes History => new(TotalBytes - LatestBytes, DiskBytes - LatestDiskBytes);

    public bool BelongsOnDisk(KeyVersion version) => BelongsOnDisk(version.ValueLength);

    public KeySizes WithHistory(StoredBytes history) =>
        this with { TotalBytes = LatestBytes + history.Keys, DiskBytes = LatestDiskBytes + history.Values };

    public StoredBytes Measure(KeyVersion version, bool withKey) =>
        new(GetSize(version) + (withKey ? GetSize(version.Key) : 0), GetDiskSize(version));

    public static long MeasureTombstone(byte[] key) => GetSize(key) + VersionBytes + ArrayBytes;

    /// <summary>Converts a logical size to the approximate size in a file, assuming one version for each key.</summary>
    public static long ToWrittenBytes(long sizeBytes, long keys) => sizeBytes - (keys * (KeyBytes + VersionBytes + ArrayBytes - RowBytes));

    /// <summary>
    /// Returns how many bytes a change adds to <see cref="History"/>: the size of the version that it replaces and, for a delete, the size
    /// of the tombstone and its key.
    /// </summary>
    /// <remarks>
    /// The keys of Akka.Persistence journals count as zero. An SSTable stores these sizes as sums by revision, which cannot describe keys
    /// with a different compaction revision, as journal keys have. Their history is short anyway.
    /// </remarks>
    public StoredBytes MeasureHistory(KeyVersion change, ReplacedVersionInfo replaced)
    {
        if (CompactionWatermark.IsJournal(change.Key)) return default;
        var tombstone = change.IsLive ? default : Measure(change, withKey: true);
        if (!replaced.IsLive) return tombstone;
        var length = replaced.ValueLength;
        return tombstone + new StoredBytes(GetSize(length, replaced.HasLease), BelongsOnDisk(length) ? length : 0);
    }

    /// <summary>Adds the size of a new version. <paramref name="previous"/> is null if the key is new to the index.</summary>
    public KeySizes With(KeyVersion version, KeyVersion? previous) => this with
    {
        TotalBytes = TotalBytes + GetSize(version) + (previous is { IsLive: true } ? 0 : GetSize(version.Key)),
        LatestBytes = LatestBytes + GetLiveSize(version) - (previous is null ? 0 : GetLiveSize(previous)),
        DiskBytes = DiskBytes + GetDiskSize(version),
        LatestDiskBytes = LatestDiskBytes + GetDiskSize(version) - (previous is null ? 0 : GetDiskSize(previous)),
    };

    /// <summary>Subtracts the sizes of a version's predecessors. Call this method before unlinking them.</summary>
    public KeySizes WithoutOlderThan(KeyVersion version)
    {
        StoredBytes dropped = default;
        for (var older = version.Older; older is not null; older = older.Older) dropped += Measure(older, withKey: !older.IsLive);
        return this with { TotalBytes = TotalBytes - dropped.Keys, DiskBytes = DiskBytes - dropped.Values };
    }

    /// <summary>Subtracts the size of a removed key whose only remaining version is a tombstone.</summary>
    public KeySizes Without(KeyVersion tombstone) => this with { TotalBytes = TotalBytes - GetSize(tombstone) - GetSize(tombstone.Key) };

    private static long GetSize(byte[] key) => KeyBytes + key.Length;

    private long GetLiveSize(KeyVersion version) => version.IsLive ? GetSize(version) + GetSize(version.Key) : 0;

    private long GetDiskSize(KeyVersion version) => BelongsOnDisk(version) ? version.ValueLength : 0;

    private bool BelongsOnDisk(int length) => MinDiskBytes > 0 && length >= MinDiskBytes;

    private long GetSize(KeyVersion version) => GetSize(version.ValueLength, version.Lease != 0);

    private long GetSize(int length, bool hasLease) =>
        VersionBytes + (BelongsOnDisk(length) ? 0 : ArrayBytes + length) + (hasLease ? LeasedKeyBytes : 0);
}

/// <summary>A size in the key index, split into keys and values.</summary>
/// <param name="Keys">The size of keys and versions, as if they were in memory.</param>
/// <param name="Values">The size of their values in value files.</param>
internal readonly record struct StoredBytes(long Keys, long Values)
{
    public long Sum => Keys + Values;

    public static StoredBytes operator +(StoredBytes left, StoredBytes right) => new(left.Keys + right.Keys, left.Values + right.Values);

    public static StoredBytes operator -(StoredBytes left, StoredBytes right) => new(left.Keys - right.Keys, left.Values - right.Values);
}
