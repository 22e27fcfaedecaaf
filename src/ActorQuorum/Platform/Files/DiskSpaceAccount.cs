namespace ActorQuorum.Platform.Files;

/// <summary>How much of a disk is free, compared with <c>storage.reserve</c>.</summary>
internal enum DiskSpace
{
    /// <summary>At least the reserve is free.</summary>
    Enough,

    /// <summary>Less than the reserve is free. Only commands that free space are accepted.</summary>
    Low,

    /// <summary>Less than a quarter of the reserve is free. No command is accepted.</summary>
    VeryLow,
}

/// <summary>The sizes of a node's files.</summary>
/// <param name="OwnBytes">The total size of its log, snapshot and value files.</param>
/// <param name="FileBytes">The size of its largest value file.</param>
/// <param name="StoreBytes">The disk space that its store needs, which is compared with the cluster's limit.</param>
internal readonly record struct DiskUse(long OwnBytes, long FileBytes, long StoreBytes);

/// <summary>
/// Measures the free space on a node's disk, and derives the thresholds at which the node throttles, compacts or rejects writes, so that it
/// can always free space again.
/// </summary>
/// <remarks>
/// Freeing space itself needs space, so these amounts are set aside:
/// <list type="bullet">
/// <item>the reserve (<c>storage.reserve</c>), in which deletes and compactions are still logged;</item>
/// <item>the working space for a snapshot, a merge (LSM compaction) and rewriting one value file (<see cref="WorkingSpaceBytes"/>);</item>
/// <item>the log's share (<see cref="LogBytes"/>).</item>
/// </list>
/// <para>The <i>capacity</i> is the free space plus the node's own files. The <i>limit</i> is the largest store that fits into the
/// capacity, and the cluster's limit is the smallest limit of any member.</para>
/// <para>Measurements are cached, and are repeated sooner when much is written. Only the StorageActor measures, but any thread can read the
/// properties. See docs/reference/capacity.md, "Disk space".</para>
/// </remarks>
internal sealed class DiskSpaceAccount(IFileSystem files, string directory, long reserveBytes, TimeProvider time)
{
    /// <summary>A disk of this size or more counts as unlimited. The simulator's disks have this size unless a test sets one.</summary>
    private const long UnlimitedBytes = 1L << 60;

    /// <summary>
    /// The log and the rewriting of a value file each get at most an eighth of the capacity. The same fraction of the spare space may be
    /// written before the disk is measured again.
    /// </summary>
    private const int ShareDivisor = 8;

    /// <summary>A memtable is flushed when its files would exceed the capacity divided by this.</summary>
    private const int MemtableDivisor = 32;

    /// <summary>With more spare space than this many times the reserve, deletes cannot fill the disk between two measurements.</summary>
    private const int PlentyFactor = 8;

    private const int BytesPerCheck = 64 << 10;

    /// <summary>
    /// The capacity is the maximum over one to two such periods, because files that are about to be renamed or deleted briefly make the
    /// disk look smaller.
    /// </summary>
    private static readonly TimeSpan s_capacityPeriod = TimeSpan.FromSeconds(30);

    private long? _measuredAt;
    private DiskSpace _space;
    private long _freeBytes = -1;

    /// <summary>The estimated bytes written since the last measurement.</summary>
    private long _chargedBytes;

    /// <summary>The bytes of accepted entries that have not reached the log yet, and that a measurement therefore misses.</summary>
    private long _unwrittenBytes;

    /// <summary>The bytes accepted since <see cref="IsOutdated"/> last queried the disk.</summary>
    private long _uncheckedBytes;
    private volatile bool _isOutdated;
    private long _storeBytes;
    private long _valueRewriteBytes;
    private long _capacityBytes = long.MaxValue;
    private long _sizeBytes = long.MaxValue;
    private (long Earlier, long Current, long StartedAt) _capacities;

    /// <summary>How long a measurement is used if little is written.</summary>
    public TimeSpan Period { get; init; } = TimeSpan.FromSeconds(1);

    public Func<DiskUse>? MeasureUse { get; set; }

    /// <summary>The free space as last measured. Null if it was never measured.</summary>
    public long? FreeBytes => Volatile.Read(ref _freeBytes) is var bytes and >= 0 ? bytes : null;

    /// <summary>The measured free space minus an estimate of what has been written since.</summary>
    public long? EstimatedFreeBytes => FreeBytes - Volatile.Read(ref _chargedBytes);

    /// <summary>Whether less than twice the reserve was free at the last measurement, not counting the working space.</summary>
    public bool IsNearReserve => FreeBytes - WorkingSpaceBytes < 2 * reserveBytes;

    /// <summary>Whether other applications' files used more than half the size of the reserve at the last measurement.</summary>
    public bool HasForeignFiles { get; private set; }

    /// <summary>Whether less than twice the reserve would remain after the working space and a copy of the log.</summary>
    public bool LacksSpaceForLogCopy => FreeBytes - WorkingSpaceBytes - LogBytes < 2 * reserveBytes;

    /// <summary>Whether the store has reached the limit of the cluster.</summary>
    public bool IsAtLimit => _storeBytes >= ClusterLimitBytes;

    /// <summary>
    /// Whether space should be freed early: <see cref="LacksSpaceForLogCopy"/> is true, or the store has reached three quarters of the
    /// cluster's limit.
    /// </summary>
    public bool IsLowOnSpace => LacksSpaceForLogCopy || _storeBytes >= ClusterLimitBytes / 4 * 3;

    /// <summary>
    /// The space that deletes may use for their tombstones, after setting aside a snapshot, a merge and half of the reserve. Null if the
    /// disk has so much space that deletes need no limit.
    /// </summary>
    public long? BytesAvailableForDeletes
    {
        get
        {
            var spareBytes = EstimatedFreeBytes - SnapshotBytes - MergeBytes;
            return spareBytes < PlentyFactor * reserveBytes ? Math.Max(0, spareBytes.Value - (reserveBytes / 2)) : null;
        }
    }

    /// <summary>The free space plus the node's own files.</summary>
    public long CapacityBytes => Volatile.Read(ref _capacityBytes);

    /// <summary>
    /// The space set aside for the next snapshot, which is the size of the newest one. It is zero unless snapshots refer to value files,
    /// which cannot be deleted until the next snapshot has been written.
    /// </summary>
    public long SnapshotBytes { get; set; }

    /// <summary>The space needed for the next merge steps and for flushing the memtable, beyond what running merges already use.</summary>
    public long MergeBytes { get; set; }

    /// <summary>The size of the snapshot that is being received.</summary>
    public long TransferBytes { get; set; }

    /// <summary>The size that the log reaches between two snapshots, by the node's settings.</summary>
    public long UsualLogBytes { get; set; }

    /// <summary>The smallest <see cref="LimitBytes"/> of all members, as far as it is known.</summary>
    public long ClusterLimitBytes { get; set; } = long.MaxValue;

    /// <summary>
    /// The working space: free space that counts as used, because freeing space needs it for a snapshot, a merge and rewriting one value
    /// file.
    /// </summary>
    public long WorkingSpaceBytes => SnapshotBytes + MergeBytes + Volatile.Read(ref _valueRewriteBytes);

    /// <summary>The space that is set aside for the log.</summary>
    public long LogBytes => Math.Min(UsualLogBytes, Volatile.Read(ref _capacityBytes) / ShareDivisor);

    /// <summary>How much can be written before the disk <see cref="IsNearReserve"/>, or the store reaches the cluster's limit.</summary>
    public long? WritableBytes =>
        FreeBytes is { } free ? Math.Max(0, Math.Min(free - WorkingSpaceBytes - (2 * reserveBytes), ClusterLimitBytes - _storeBytes))
            : null;

    /// <summary>
    /// The largest store with which this node can still catch up, reclaim space and replace its state. It is the capacity minus two
    /// reserves, two logs (replacing the state copies the log) and one value file, less a sixteenth for space that is not reclaimed yet. If
    /// that leaves too little, it is a quarter of the capacity beyond the reserve.
    /// </summary>
    public long LimitBytes => GetLimit(CapacityBytes);

    /// <summary>The <see cref="LimitBytes"/> that the disk would have without other applications' files.</summary>
    public long WholeDiskLimitBytes => GetLimit(Math.Max(CapacityBytes, Volatile.Read(ref _sizeBytes)));

    /// <summary>
    /// Whether log entries of this total size take too much space: more than a sixteenth of the capacity, or more than both a quarter of
    /// the free space and the reserve.
    /// </summary>
    public bool IsLogTooLong(long sizeBytes) =>
        sizeBytes > Volatile.Read(ref _capacityBytes) / ShareDivisor / 2
        || sizeBytes > Math.Max(FreeBytes / 4 ?? long.MaxValue, reserveBytes);

    /// <summary>Whether a memtable whose SSTables would have this size should be flushed now.</summary>
    public bool IsMemtableTooLarge(long writtenBytes) => writtenBytes > Volatile.Read(ref _capacityBytes) / MemtableDivisor;

    /// <summary>
    /// Whether a log of this size must discard the entries that it retains for lagging followers, because it exceeds a quarter of the
    /// capacity, or exceeds <see cref="LogBytes"/> while space is short.
    /// </summary>
    public bool MustTruncateLog(long logBytes) =>
        logBytes > Volatile.Read(ref _capacityBytes) / ShareDivisor * 2 || (LacksSpaceForLogCopy && logBytes > LogBytes);

    /// <summary>
    /// Accounts for entries that are about to be written, at twice their size because they go to the log and to a value file. The disk is
    /// measured again before such writes can use much of its free space.
    /// </summary>
    public void ChargeWrite(long entryBytes)
    {
        Interlocked.Add(ref _unwrittenBytes, entryBytes);
        Volatile.Write(ref _chargedBytes, _chargedBytes + (2 * entryBytes));
    }

    /// <summary>Called on the log's thread once entries are written, after which a measurement includes them.</summary>
    public void OnWritten(long entryBytes) => Interlocked.Add(ref _unwrittenBytes, -entryBytes);

    /// <summary>
    /// Whether the measurement is stale because other applications' files have since used part of the reserve. Call it on any thread before
    /// accepting entries. It queries the disk only once per <see cref="BytesPerCheck"/>, so that most small writes cost no system call.
    /// </summary>
    public bool IsOutdated(long entryBytes)
    {
        if (_isOutdated || reserveBytes == 0) return _isOutdated;
        if (Interlocked.Add(ref _uncheckedBytes, entryBytes) < BytesPerCheck) return false;
        Volatile.Write(ref _uncheckedBytes, 0);
        var freeBytes = files.GetFreeBytes(directory);
        if (freeBytes < reserveBytes && freeBytes < EstimatedFreeBytes - (reserveBytes / ShareDivisor)) _isOutdated = true;
        return _isOutdated;
    }

    public DiskSpace Measure()
    {
        var isFresh = !_isOutdated && _measuredAt is { } measuredAt && time.GetElapsedTime(measuredAt) < Period;

        // Reuse the last measurement until an eighth of the spare space has been written.
        if (isFresh && _chargedBytes <= Math.Max(_freeBytes - WorkingSpaceBytes - reserveBytes, reserveBytes / 2) / ShareDivisor)
            return _space;
        (_measuredAt, _chargedBytes) = (time.GetTimestamp(), Volatile.Read(ref _unwrittenBytes));
        var (use, freeBytes) = (MeasureUse?.Invoke() ?? default, files.GetFreeBytes(directory));
        _storeBytes = use.StoreBytes;
        UpdateCapacity(Math.Min(freeBytes, UnlimitedBytes) + use.OwnBytes + TransferBytes, _measuredAt.Value);
        UpdateSize(files.GetSizeBytes(directory));
        HasForeignFiles = _sizeBytes - freeBytes - use.OwnBytes - TransferBytes > reserveBytes / 2;
        Volatile.Write(ref _valueRewriteBytes, Math.Min(use.FileBytes, _capacityBytes / ShareDivisor));
        Volatile.Write(ref _freeBytes, Math.Max(0, freeBytes));
        _isOutdated = false;
        return _space = freeBytes - WorkingSpaceBytes >= reserveBytes ? DiskSpace.Enough
            : freeBytes >= reserveBytes / 4 ? DiskSpace.Low : DiskSpace.VeryLow;
    }

    private long GetLimit(long capacityBytes)
    {
        if (capacityBytes >= UnlimitedBytes) return long.MaxValue;
        var logBytes = Math.Min(UsualLogBytes, capacityBytes / ShareDivisor);
        var usableBytes = capacityBytes - (2 * reserveBytes) - (2 * logBytes) - Volatile.Read(ref _valueRewriteBytes);
        return Math.Max(usableBytes / 16 * 15, Math.Max(0, capacityBytes - reserveBytes) / 4);
    }

    /// <summary>Keeps the largest size seen, because a volume in a pool, as with ZFS, seems to shrink when other volumes grow.</summary>
    private void UpdateSize(long bytes) =>
        Volatile.Write(ref _sizeBytes, _sizeBytes < UnlimitedBytes ? Math.Max(_sizeBytes, bytes) : bytes);

    private void UpdateCapacity(long bytes, long now)
    {
        if (time.GetElapsedTime(_capacities.StartedAt, now) >= s_capacityPeriod) _capacities = (_capacities.Current, 0, now);
        _capacities.Current = Math.Max(_capacities.Current, bytes);
        Volatile.Write(ref _capacityBytes, Math.Max(_capacities.Earlier, _capacities.Current));
    }
}
