using ActorQuorum.Commands;
using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Runs;

namespace ActorQuorum.StateMachine.Index;

/// <summary>
/// Reads the versions of keys. Ranges, puts, deletes and transactions use the index through this interface and <see cref="IKeyIndex"/>.
/// </summary>
/// <remarks>
/// Results depend on the content alone, and not on where it is stored. The caller must not ask for a compacted revision. A method that
/// cannot read a file, or must not (<see cref="DiskReads"/>), throws <see cref="ValueUnavailableException"/>.
/// </remarks>
internal interface IKeyReader
{
    /// <summary>The revision that selects the newest version of each key.</summary>
    const long Newest = IKeyRun.Newest;

    /// <summary>The number of keys that exist.</summary>
    int Live { get; }

    KeySizes Sizes { get; }

    LeaseTable Leases { get; }

    /// <summary>Returns the most memory that a version takes only because it has been read.</summary>
    long MeasureLoaded(KeyVersion version);

    bool TryFind(ReadOnlySpan<byte> key, out IndexSlot found);

    /// <summary>Returns false if the key did not exist at the revision.</summary>
    bool TryFind(ReadOnlySpan<byte> key, long revision, out IndexSlot found);

    /// <summary>Counts keys without visiting them.</summary>
    int Count(KeyInterval interval);

    /// <summary>Fills a buffer with the first keys of a range, and returns their number. Null if the keys are very long.</summary>
    int? TryListFirst(KeyInterval interval, Span<KeyVersion> found);

    /// <summary>Counts the keys at an old revision. Returns null if a scan is cheaper. No revision may be in progress.</summary>
    int? TryCount(KeyInterval interval, long revision);

    /// <summary>Lists the keys that existed at a revision, in ascending order. An edit ends the scan of an index.</summary>
    LiveKeys Scan(KeyInterval interval, long revision = Newest);

    /// <summary>Lists all versions by key, newest first. Those of the first key begin at a revision. Some can be compacted.</summary>
    IEnumerable<KeyVersion> Versions(ReadOnlyMemory<byte> from = default, long revision = Newest);

    /// <summary>Returns the first key of a lease at or after a key, or null.</summary>
    /// <param name="lease">The lease.</param>
    /// <param name="from">The lowest key.</param>
    /// <param name="isHarmless">The search may end at such a key even if it has left the lease. It then skips many deleted keys.</param>
    byte[]? FindLeaseKey(Lease lease, byte[] from, Func<byte[], bool> isHarmless);
}

/// <summary>Edits the revision in progress. One thread may use it. Reads see each edit, and an edit that throws has no effect.</summary>
internal interface IKeyIndex : IKeyReader
{
    /// <summary>Returns the previous version, or null. Mark a put as final only outside a fork, and if it will not be reverted.</summary>
    KeyVersion? Put(ReadOnlySpan<byte> key, ReadOnlyMemory<byte> value, long revision, long lease = 0, bool isFinal = false);

    /// <summary>Returns room for values of these lengths. Fill it, and put the values in this revision.</summary>
    Memory<byte>[] AllocateValues(List<int> lengths);

    /// <summary>Puts a value from <see cref="AllocateValues"/>.</summary>
    void PutAllocated(ReadOnlySpan<byte> key, Memory<byte> value, long revision);

    /// <summary>Puts a key that is usually the highest one with its prefix. It copies neither the key nor the value.</summary>
    /// <remarks>The prefix of one series must not begin with that of another, and must have a byte below 255.</remarks>
    void PutInSeries(byte[] key, int prefixLength, Memory<byte> value, long revision);

    /// <summary>Puts a key, and raises its <see cref="KeyVersion.Version"/> to at least the given one.</summary>
    void PutVersion(ReadOnlySpan<byte> key, ReadOnlyMemory<byte> value, long revision, long version);

    /// <summary>Deletes a key, and puts one that keeps its <see cref="KeyVersion.CreateRevision"/>. If this throws, revert.</summary>
    void Rename(KeyVersion current, ReadOnlySpan<byte> key, ReadOnlyMemory<byte> value, long revision);

    /// <summary>Adds a version with the value of the newest one, without reading that value.</summary>
    void KeepValue(KeyVersion current, long revision, long lease);

    /// <summary>Deletes the key that has this newest version.</summary>
    void Delete(KeyVersion current, long revision);

    /// <summary>Deletes all keys of a range in constant room, if they are many. Otherwise it returns false, and changes nothing.</summary>
    bool TryRemove(KeyInterval interval, int count, long revision);

    /// <summary>Returns a view that no edit changes. Any thread can read it. No revision may be in progress.</summary>
    IKeyReader Freeze();

    /// <summary>Undoes the revision in progress, which began after the view was frozen.</summary>
    void Revert(IKeyReader frozen);
}
