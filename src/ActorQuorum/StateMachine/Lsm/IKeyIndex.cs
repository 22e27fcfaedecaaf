using ActorQuorum.Commands;
using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Lsm;

/// <summary>
/// Read access to the MVCC key index, which maps each key to its versions. Ranges, puts, deletes and transactions use the index through
/// this interface and <see cref="IKeyIndex"/>.
/// </summary>
/// <remarks>
/// Results depend only on the content, and not on whether it is in memory or in SSTables. The caller must not request a compacted revision.
/// A method throws <see cref="ValueUnavailableException"/> if a file is unreadable, or if it needs the disk while <see cref="DiskReads"/>
/// forbids that.
/// </remarks>
internal interface IKeyReader
{
    /// <summary>The revision that selects the newest version of each key.</summary>
    const long Newest = IVersionLayer.Newest;

    /// <summary>The number of keys that exist.</summary>
    int Live { get; }

    KeySizes Sizes { get; }

    LeaseTable Leases { get; }

    /// <summary>Returns an upper bound for the memory that a version occupies because it was loaded from disk.</summary>
    long MeasureLoaded(KeyVersion version);

    /// <summary>Returns a key's version at a revision, or null if the key did not exist then.</summary>
    KeyVersion? FindLive(ReadOnlySpan<byte> key, long revision = Newest);

    /// <summary>Counts keys without visiting them.</summary>
    int Count(KeyInterval interval);

    /// <summary>
    /// Fills a buffer with the first keys of a range, and returns their number. Returns null if the keys are very long, in which case the
    /// caller must use <see cref="Scan"/>.
    /// </summary>
    int? TryListFirst(KeyInterval interval, Span<KeyVersion> found);

    /// <summary>Counts the keys at an old revision. Returns null if a scan is cheaper. No revision may be in progress.</summary>
    int? TryCount(KeyInterval interval, long revision);

    /// <summary>Lists the keys that existed at a revision, in ascending order. Editing the index invalidates the scan.</summary>
    LiveKeys Scan(KeyInterval interval, long revision = Newest);

    /// <summary>
    /// Like <see cref="Scan"/> at the newest revision, for a caller that knows the range's <see cref="Count"/>. It skips the older layers
    /// if the memtable has all of these keys, as it does for the queue of a busy lock.
    /// </summary>
    LiveKeys ScanCounted(KeyInterval interval, int count);

    /// <summary>
    /// Lists all versions in key order, newest first within a key. For the key <paramref name="from"/>, versions newer than
    /// <paramref name="revision"/> are skipped. Compacted versions may be included.
    /// </summary>
    IEnumerable<KeyVersion> Versions(ReadOnlyMemory<byte> from = default, long revision = Newest);

    /// <summary>Returns the first key of a lease at or after a key, or null.</summary>
    /// <param name="lease">The lease.</param>
    /// <param name="from">The lowest key.</param>
    /// <param name="isAcceptable">
    /// An optimization for permission checks. If it returns true for a key that was once attached to the lease, the search may return that
    /// key without checking that it is still attached.
    /// </param>
    byte[]? FindLeaseKey(Lease lease, byte[] from, Func<byte[], bool> isAcceptable);
}

/// <summary>
/// Write access to the MVCC key index, for a single thread. Edits belong to the revision in progress and are immediately visible to reads
/// through this interface. An edit that throws has no effect.
/// </summary>
internal interface IKeyIndex : IKeyReader
{
    /// <summary>
    /// Puts a key. Set <paramref name="isFinal"/>, which allows an in-place update, only if the put will not be reverted and this index is
    /// the store's own rather than a copy-on-write fork.
    /// </summary>
    void Put(ReadOnlySpan<byte> key, ReadOnlyMemory<byte> value, long revision, long lease = 0, bool isFinal = false);

    /// <summary>Allocates buffers for values of these lengths. Fill them, and put them in the current revision.</summary>
    Memory<byte>[] AllocateValues(List<int> lengths);

    /// <summary>Puts a value from <see cref="AllocateValues"/>.</summary>
    void PutAllocated(ReadOnlySpan<byte> key, Memory<byte> value, long revision);

    /// <summary>
    /// Puts a key of a series: keys with a common prefix that are inserted in ascending order, such as the events of one persistence ID.
    /// This allows a faster insert. Neither the key nor the value is copied.
    /// </summary>
    /// <remarks>No series' prefix may begin with that of another series, and each must contain a byte below 255.</remarks>
    void PutInSeries(byte[] key, int prefixLength, Memory<byte> value, long revision);

    /// <summary>Puts a key, and raises its <see cref="KeyVersion.Version"/> to at least the given one.</summary>
    void PutVersion(ReadOnlySpan<byte> key, ReadOnlyMemory<byte> value, long revision, long version);

    /// <summary>
    /// Deletes a key and puts a new key with the same <see cref="KeyVersion.CreateRevision"/>. If this throws, the caller must call
    /// <see cref="Revert"/>.
    /// </summary>
    void Rename(KeyVersion current, ReadOnlySpan<byte> key, ReadOnlyMemory<byte> value, long revision);

    /// <summary>Adds a version with the value of the newest one, without reading that value.</summary>
    void KeepValue(KeyVersion current, long revision, long lease);

    /// <summary>Deletes a key, given its newest version.</summary>
    void Delete(KeyVersion current, long revision);

    /// <summary>
    /// Deletes a large range with a single range tombstone. If the range is too small for that, it returns false and changes nothing.
    /// </summary>
    bool TryDeleteRange(KeyInterval interval, int count, long revision);

    /// <summary>Returns a view that no edit changes. Any thread can read it. No revision may be in progress.</summary>
    IKeyReader Freeze();

    /// <summary>Undoes the revision in progress, which began after the view was frozen.</summary>
    void Revert(IKeyReader frozen);
}
