using System.Diagnostics.CodeAnalysis;
using ActorQuorum.Commands;
using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Lsm;

/// <summary>
/// A point-in-time view of the <see cref="KeyIndex"/>, used to find, count and scan keys. It combines the root of the in-memory B+tree (the
/// memtable, or "the tree") with the older layers of the LSM tree.
/// </summary>
/// <remarks>
/// The results of a frozen root never change, so any thread can read it. Its nodes can change, however: a later put can appear in a leaf
/// (<see cref="HidesLaterPuts"/>), and the first reader can build the tree (<see cref="Deferred"/>).
/// </remarks>
/// <param name="Node">The root node.</param>
/// <param name="Live">The number of live keys.</param>
/// <param name="Leases">The leases and their keys.</param>
/// <param name="Sizes">The memory usage of the keys.</param>
internal readonly record struct KeyIndexRoot(IndexNode Node, int Live, LeaseTable Leases, KeySizes Sizes) : IKeyReader
{
    private const long Newest = IKeyReader.Newest;
    private const int MaxListedKeyBytes = 16 << 10;

    /// <summary>This many references take 1 MiB, which a read may use for its cursors without a reservation.</summary>
    private const int MaxCopiedKeys = 128 << 10;

    /// <summary>The value of <see cref="MeasuredAt"/> before the first measurement. It is lower than any compacted revision.</summary>
    public const long Unmeasured = CompactedRevision.None - 1;

    public IndexNode Node { get => Deferred?.Value ?? field; } = Node;

    /// <summary>Builds the tree on first use. Null unless the root is deferred. See <see cref="DeferredTrees"/>.</summary>
    public Lazy<IndexNode>? Deferred { get; init; }

    /// <summary>The LSM layers below the tree.</summary>
    public required LayerStack Older { get; init; }

    public required KeyHistory History { get; init; }

    /// <summary>The last complete revision.</summary>
    public long Revision { get; init; }

    /// <summary>
    /// The oldest revision that must stay readable. A merge (LSM compaction) can drop the versions that were overwritten or deleted by
    /// then.
    /// </summary>
    public long Oldest { get; init; }

    /// <summary>
    /// The revisions of the last compaction, change and delete among the keys of Akka.Persistence journals, which are compacted separately.
    /// </summary>
    public JournalHistory Journals { get; init; }

    public CompactionWatermark Watermark => new(Oldest, Journals.Compacted);

    /// <summary>
    /// The compaction revision at which the size of the history in <see cref="Sizes"/> was last measured. With older layers, that takes a
    /// background scan, so this value lags behind <see cref="Oldest"/>.
    /// </summary>
    public long MeasuredAt { get; init; }

    public StoredBytes TreeBytes { get; init; }

    /// <summary>Whether the index has older layers, so that snapshots refer to SSTables instead of containing the keys.</summary>
    public bool HasFiles => !Older.IsEmpty;

    /// <summary>
    /// Whether a later MVCC compaction can remove versions from this root. That happens only in a purely in-memory index, which unlinks
    /// them in place. With older layers, merges write new files instead and leave this root intact.
    /// </summary>
    public bool LosesCompactedVersions => Older.IsEmpty;

    /// <summary>
    /// Whether later puts can appear in the tree's leaves, so that reads must skip versions after <see cref="Revision"/>.
    /// </summary>
    public bool HidesLaterPuts { get; init; }

    /// <summary>The older layers have all changes up to this revision, and the tree has the later ones.</summary>
    public long LayersRevision => TreeBytes == default ? Revision : History.Start;

    /// <summary>An approximate upper bound for the disk space needed to flush all memtables.</summary>
    public long UnwrittenBytes
    {
        get
        {
            var sizeBytes = History.WrittenBytes;
            foreach (var layer in Older.HasMemtables ? Older.All : []) sizeBytes += (layer as Memtable)?.History.WrittenBytes ?? 0;
            return sizeBytes;
        }
    }

    /// <summary>
    /// The write backlog behind a flush: the memory of all memtables except the oldest unflushed one. Zero if no memtable is waiting to be
    /// flushed.
    /// </summary>
    public long WaitingBytes =>
        Older.HasMemtables ? TreeBytes.Keys + Older.MemoryBytes - Older.All.Last(static layer => layer is Memtable).Bytes.Keys : 0;

    /// <summary>
    /// The disk space that the keys need: the size of the SSTables after a flush, or that of a transfer to another member if it is larger.
    /// </summary>
    public long StoredKeyBytes => Math.Max(Older.UsedBytes + UnwrittenBytes, KeySizes.ToWrittenBytes(Sizes.TotalBytes, Live));

    /// <summary>The tree and all layers below it.</summary>
    public LayerStack AllLayers => Older.WithNewest(new Memtable(this));

    public KeyVersion? FindLive(ReadOnlySpan<byte> key, long revision = Newest)
    {
        var inTree = GetVisible(Node.Find(key));
        var found = revision == Newest ? inTree ?? Older.RowCache.Find(key) : inTree?.At(revision) ?? Older.Find(key, revision);
        return found is { IsLive: true } ? found : null;
    }

    /// <summary>
    /// Given a key's newest version in the tree, returns the version that is visible to this root. See <see cref="TreeEdit.IsInPlace"/>.
    /// </summary>
    [return: NotNullIfNotNull(nameof(newest))]
    public KeyVersion? GetVisible(KeyVersion? newest) => HidesLaterPuts ? newest?.At(Revision) : newest;

    public int Count(KeyInterval interval)
    {
        if (interval.IsSingle) return FindLive(interval.Start.Span) is null ? 0 : 1;
        if (interval.IsOpen) return Math.Max(0, Live - Node.CountBelow(interval.Start.Span) - Older.CountBelow(interval.Start.Span));
        var inTree = Node.CountBelow(interval.RangeEnd.Span) - Node.CountBelow(interval.Start.Span);
        if (Older.IsEmpty || Older.KnownEmptyRanges.Contains(interval)) return Math.Max(0, inTree);
        var inOlder = Older.CountBelow(interval.RangeEnd.Span) - Older.CountBelow(interval.Start.Span);
        if (inOlder == 0) Older.KnownEmptyRanges.Add(interval);
        return Math.Max(0, inTree + inOlder);
    }

    public int? TryListFirst(KeyInterval interval, Span<KeyVersion> found)
    {
        var count = 0;
        var keyBytes = 0;
        var hasOlderKey = false;
        using var scan = Scan(interval);
        while (count < found.Length && scan.MoveNext())
        {
            keyBytes += scan.Current.Key.Length;
            if (keyBytes > MaxListedKeyBytes) return null;
            found[count++] = scan.Current;
            hasOlderKey |= scan.Current.ModRevision <= LayersRevision;
        }

        // If the scan reached the end of the range without finding a key in the older layers, call Count for its side effect: it caches
        // that those layers have no key in this range, so that later scans skip them.
        if (!hasOlderKey && count < found.Length) Count(interval);
        return count;
    }

    public long MeasureLoaded(KeyVersion version) => Older.IsEmpty ? 0 : Sizes.Measure(version, withKey: true).Keys;

    /// <summary>
    /// Counts the keys at an old revision by starting from the current count and undoing each later change, whose <c>NetKeys</c> is 1 for a
    /// create and -1 for a delete. Returns null if a scan is cheaper, because there are more changes than keys.
    /// </summary>
    public int? TryCount(KeyInterval interval, long revision)
    {
        if (LosesCompactedVersions) return null;
        var count = Count(interval);
        if (Revision - revision > count) return null;
        var changesLeft = count;
        foreach (var change in AllLayers.Changes(revision + 1, KeyRange.Of(interval)))
        {
            if (changesLeft-- == 0) return null;
            if (change.NetKeys != 0 && interval.Contains(change.Key)) count -= change.NetKeys;
        }

        return count;
    }

    public LiveKeys Scan(KeyInterval interval, long revision = Newest)
    {
        if (Older.IsEmpty) return new(this, interval, revision);
        if (interval.IsSingle) return new(FindLive(interval.Start.Span, revision) is { } found ? [found] : []);
        if (revision == Newest && Older.KnownEmptyRanges.Contains(interval)) return new(this, interval, revision);
        var keys = KeyRange.Of(interval);
        return new(revision == Newest ? AllLayers.ScanNewest(keys) : AllLayers.ScanAt(keys, revision));
    }

    public LiveKeys ScanCounted(KeyInterval interval, int count)
    {
        if (Older.IsEmpty || interval.IsSingle || interval.IsOpen) return Scan(interval);
        var inTree = Node.CountKeysBelow(interval.RangeEnd.Span) - Node.CountKeysBelow(interval.Start.Span);
        return inTree.Live == count ? new(this, interval, Newest) : Scan(interval);
    }

    public IEnumerable<KeyVersion> Versions(ReadOnlyMemory<byte> from = default, long revision = Newest) =>
        AllLayers.Versions(from, revision);

    /// <summary>
    /// Lists the newest versions of a lease's keys, in key order. The older layers are skipped if all of the keys are "recent", which means
    /// attached in the tree.
    /// </summary>
    public IEnumerable<KeyVersion> GetLeaseKeys(Lease lease, byte[]? from = null)
    {
        var layers = Leases.HasOnlyRecent(lease) ? new([new Memtable(this)]) : AllLayers;
        return layers.ListLive(new(from ?? [], null), lease.Id).Take(lease.KeyCount);
    }

    /// <summary>
    /// Lists all keys of a lease, and possibly keys that have since left it. This is much faster than <see cref="GetLeaseKeys"/>, which
    /// looks up each key, and the list is exact if it has the lease's number of keys.
    /// </summary>
    /// <remarks>The CPU loads the keys of an array in parallel, whereas a walk of the tree would wait for each key in turn.</remarks>
    public IEnumerable<byte[]> ListPossibleLeaseKeys(Lease lease) => Leases.HasOnlyRecent(lease) && lease.KeyCount <= MaxCopiedKeys
        ? Leases.ListRecent(lease.Id, []).ToArray()
        : AllLayers.ScanLease(new([], null), lease.Id, isUnchecked: static _ => true).Select(found => found.Key);

    public byte[]? FindLeaseKey(Lease lease, byte[] from, Func<byte[], bool> isAcceptable)
    {
        ReadMeter.Spend();
        return Leases.HasOnlyRecent(lease)
            ? Leases.ListRecent(lease.Id, from).FirstOrDefault()
            : AllLayers.ScanLease(new(from, null), lease.Id, isAcceptable).FirstOrDefault().Key;
    }

    /// <summary>Returns the size of the history after <see cref="Oldest"/>. It depends only on the content of the store.</summary>
    public StoredBytes MeasureHistory() => AllLayers.MeasureHistory(Oldest);
}
