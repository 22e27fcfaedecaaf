using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Values;

/// <summary>
/// The on-disk storage behind a node's key-value store. Large values live in append-only value files, and the key index holds only
/// references to them (key-value separation, as in WiscKey). The index's SSTables share the same directory and cache.
/// </summary>
/// <remarks>
/// The write-ahead log remains the source of truth, so a value needs to be durable here only before a snapshot refers to it. Any thread can
/// read. Each file has one writer, which runs on the disk thread of the <c>MaintenanceActor</c> once the node has started
/// (docs/internals/storage.md).
/// </remarks>
internal sealed class ValueStore : ValueSource, IDisposable
{
    /// <summary>New files grow with the store, to 1/256 of its size, so that a large store does not have too many files.</summary>
    private const int FilesPerStore = 256;

    private const long MaxFileBytes = 1L << 30;

    private volatile StoredValue? _blocking;
    private long _maintenanceMemoryBytes;

    public ValueStore(IFileSystem files, string directory, ValueStoreOptions options)
    {
        (Options, Files, Cache) = (options, new(files, directory), new(options.CacheBytes));
        Writer = new(this, holdsFiles: false);
        WriteBuffer = new(Writer, options.BatchBytes);
        IndexFileBytes = options.GetIndexFileBytes(long.MaxValue);
    }

    public ValueStoreOptions Options { get; }

    public ValueFiles Files { get; }

    public ValueCache Cache { get; }

    public ValueWriter Writer { get; }

    public ValueWriteBuffer WriteBuffer { get; }

    public ValueRepairQueue RepairQueue { get; } = new();

    /// <summary>The maximum size of a new SSTable, which depends on the size of the disk.</summary>
    public long IndexFileBytes { get; set; }

    /// <summary>The memory that merges (LSM compactions) and other writers of SSTables currently use.</summary>
    public long MaintenanceMemoryBytes => Volatile.Read(ref _maintenanceMemoryBytes);

    /// <summary>The corrupt value without which the state machine cannot apply its next entry, or null.</summary>
    public StoredValue? Blocking
    {
        get => _blocking;
        set => _blocking = value;
    }

    public override void Read(StoredValue value, Span<byte> into, bool fillsCache)
    {
        while (true)
        {
            var (_, location, _, crc) = value.Reference!.Value;
            if (Cache.TryCopy(location, into)) return;
            if (DiskReads.AreForbidden)
            {
                var isRead = !DiskReads.HasMissed && Files.TryReadAtOnce(ValueFiles.GetNumber(location), (uint)location, crc, into);
                if (!isRead) DiskReads.Miss(value, into);
                else if (fillsCache) Cache.Offer(location, into);
                return;
            }

            if (Files.Read(location, crc, into) is not { } problem)
            {
                if (fillsCache) Cache.Add(location, into);
                return;
            }

            // The value was moved during the read, and its old file may have been deleted.
            if (value.Reference!.Value.Location != location) continue;
            if (problem == ValueProblem.Corrupt) _ = RepairQueue.Report(value);
            throw Unavailable(problem, value, location);
        }
    }

    public override void Prefetch(ReadOnlySpan<long> locations) => Cache.Prefetch(locations);

    /// <summary>Reads a value that a snapshot file refers to.</summary>
    /// <exception cref="ValueUnavailableException">The value is corrupt, or the node has stopped.</exception>
    public void Read(long location, uint crc, Span<byte> into)
    {
        if (Files.Read(location, crc, into) is { } problem) throw Unavailable(problem, null, location);
    }

    /// <summary>Reads a block of an SSTable. Returns false after a cache miss inside <see cref="DiskReads.TryReadFromCache"/>.</summary>
    /// <exception cref="ValueUnavailableException">The block cannot be read now.</exception>
    public bool TryReadBlock(ValueFile file, long offset, uint crc, Span<byte> into, bool fillsCache)
    {
        DiskReads.CountBlock();

        // Inside TryReadFromCache, report every block as missing after the first miss. Otherwise a read that makes two passes over the
        // index could find a block in the second pass that it missed in the first, and get inconsistent results.
        if (DiskReads.HasMissed) return false;
        if (Cache.TryCopy(file.CacheLocation + offset, into)) return true;
        if (DiskReads.AreForbidden)
        {
            if (!Files.TryReadAtOnce(file.Number, offset, crc, into)) DiskReads.Miss(null, into);
            else if (fillsCache) Cache.Offer(file.CacheLocation + offset, into);
            return !DiskReads.HasMissed;
        }

        if (Files.Read(file, offset, crc, into) is { } problem)
        {
            if (problem == ValueProblem.Deleted) throw new ValueUnavailableException(problem, null, "The index file has been replaced.");
            file.IsCorrupt = true;
            throw new ValueUnavailableException(
                problem, null, $"The key index is corrupt: {Files.GetPath(file.Number)} at offset {offset} lacks the expected bytes.");
        }

        if (fillsCache) Cache.Add(file.CacheLocation + offset, into);
        return true;
    }

    /// <summary>Checks that the index may write this many bytes.</summary>
    /// <exception cref="DiskFullException">Writing this many bytes would use the reserve.</exception>
    public void RequireFreeSpace(long bytes)
    {
        if (Files.GetFreeBytes() - bytes < Options.IndexReserveBytes) throw new DiskFullException("the key index");
    }

    public bool TryReadCached(long location, uint crc, Span<byte> into) => Cache.TryCopy(location, into) && Crc32C.Append(0, into) == crc;

    public void AddMaintenanceMemory(long bytes) => Interlocked.Add(ref _maintenanceMemoryBytes, bytes);

    /// <summary>Returns the size at which a new value file ends.</summary>
    public long GetFileLimit() => Math.Min(Math.Max(Options.FileBytes, Files.SizeBytes / FilesPerStore), MaxFileBytes);

    public void Dispose() => Files.Dispose();

    private ValueUnavailableException Unavailable(ValueProblem problem, StoredValue? value, long location)
    {
        if (problem == ValueProblem.Deleted) return new(problem, value, "The value has been compacted, or its node has stopped.");
        RepairQueue.Suspect(Files.Repaired.Resolve(location));
        return new(problem, value, $"A value is corrupt: {Files.Describe(location)} does not have the expected bytes.");
    }
}

/// <summary>The limits of a <see cref="ValueStore"/>.</summary>
internal sealed record ValueStoreOptions
{
    /// <summary>Values up to this size are stored inline in the key index, because a reference to them would save almost nothing.</summary>
    public int InlineBytes { get; init; } = 64;

    /// <summary>New values are written when they have reached this total size, or for a snapshot.</summary>
    public int BatchBytes { get; init; } = 256 << 10;

    /// <summary>
    /// The number of bytes that one step of value garbage collection or of a merge (LSM compaction) processes: 1 MiB by default.
    /// </summary>
    public int StepBytes => 4 * BatchBytes;

    /// <summary>The size at which a small store starts a new file.</summary>
    public long FileBytes { get; init; } = 64L << 20;

    public long CacheBytes { get; init; }

    /// <summary>The size of the memtable: recent changes to keys are flushed to an SSTable when they take this much memory.</summary>
    public long IndexMemoryBytes { get; init; } = 32L << 20;

    /// <summary>The target size of a block in an SSTable. At most 64 KiB.</summary>
    public int BlockBytes { get; init; } = 2 << 10;

    /// <summary>The disk reserve: values are not written if less than this would remain free on the disk.</summary>
    public long ReserveBytes { get; init; }

    /// <summary>The writer of an SSTable starts a new file when the rows that it buffers for sorting take this much memory.</summary>
    public long SortBytes => Math.Max(IndexMemoryBytes / 4, 4L * StepBytes);

    /// <summary>A delete whose tombstones would take this much memory is recorded as a single range tombstone instead.</summary>
    public long RangeTombstoneThresholdBytes =>
        Math.Max(1, ReserveBytes > 0 ? Math.Min(IndexMemoryBytes / 8, ReserveBytes / 2) : IndexMemoryBytes / 8);

    /// <summary>
    /// The disk space that writing SSTables must leave free. It is less than for values, because a merge frees more than it uses.
    /// </summary>
    public long IndexReserveBytes => ReserveBytes / 2;

    /// <summary>
    /// The disk space that writing a snapshot must leave free, if the snapshot only lists SSTables instead of containing keys.
    /// </summary>
    public long ManifestReserveBytes => ReserveBytes / 4;

    /// <summary>Returns the maximum size of an SSTable: a quarter of a value file, but at most 64 MiB and 1/128 of the disk.</summary>
    public long GetIndexFileBytes(long capacityBytes) =>
        Math.Max(8L * BlockBytes, Math.Min(Math.Min(FileBytes / 4, 64L << 20), capacityBytes / 128));
}
