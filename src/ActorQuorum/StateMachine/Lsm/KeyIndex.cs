using System.Collections.Immutable;
using ActorQuorum.Commands;
using ActorQuorum.Core;
using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Lsm;

/// <summary>
/// The store's MVCC key index, organized as an LSM tree. Recent changes are in the memtable, a copy-on-write B+tree (called "the tree"
/// below). Older changes are in immutable layers: frozen memtables, sorted runs of SSTables and range tombstones. A small store has only
/// the tree.
/// </summary>
/// <remarks>
/// <see cref="Freeze()"/> gives readers an immutable root and starts a new generation, so each node is copied at most once between two
/// freezes. <see cref="Fork"/> and <see cref="Adopt"/> let an expensive write run on another thread. <see cref="Seal"/> turns the tree into
/// a layer that the next snapshot flushes, and <see cref="Replace"/> installs the result of a flush or a merge (LSM compaction). Only one
/// thread may edit the index. An edit that cannot read an SSTable throws and changes nothing.
/// </remarks>
internal sealed class KeyIndex : IKeyIndex
{
    private readonly DeferredTrees _deferred = new();
    private IndexNode _root = new IndexLeaf(generation: 0);
    private long _generation;
    private StoredBytes _treeBytes;

    // These fields are used only in a fork: the state that it was forked from, the options for range tombstones, and whether it has frozen
    // its tree as an older layer, which it must do before it adds a range tombstone.
    private KeyIndexRoot _parent;
    private ValueStoreOptions? _rangeDeleteOptions;
    private bool _hasSealed;

    public KeyIndex()
    {
    }

    /// <summary>Creates an index from the output of <see cref="KeyIndexBuilder"/>, taking ownership of <paramref name="root"/>.</summary>
    public KeyIndex(IndexNode root, int live, KeySizes sizes, KeyHistory history, LeaseTable leases)
    {
        _root = root;
        Live = live;
        Sizes = sizes;
        History = history;
        Leases = leases;
    }

    /// <summary>
    /// Creates an index whose keys are all in SSTables. Their <c>NetKeys</c> (keys created minus keys deleted) is the number of live keys.
    /// </summary>
    public KeyIndex(LayerStack files, KeySizes sizes, long measuredAt, KeyHistory history, LeaseTable leases)
        : this(new IndexLeaf(generation: 0), files.NetKeys, sizes, history, leases)
    {
        Older = files;
        MeasuredAt = measuredAt;
    }

    /// <summary>The changes in the tree.</summary>
    public KeyHistory History { get; private set; } = new();

    /// <summary>The LSM layers below the tree. Once a layer has been added, the set is never empty again.</summary>
    public LayerStack Older { get; private set; } = LayerStack.Empty;

    /// <inheritdoc cref="KeyIndexRoot.HasFiles"/>
    /// <summary>Whether the index has layers below the tree, so that snapshots refer to SSTables instead of containing the keys.</summary>
    public bool HasFiles => !Older.IsEmpty;

    /// <inheritdoc cref="KeyIndexRoot.MeasuredAt"/>
    /// <summary>The compaction revision at which a background scan last measured the size of the history.</summary>
    public long MeasuredAt { get; private set; } = KeyIndexRoot.Unmeasured;

    /// <summary>The size of the versions in the tree.</summary>
    public StoredBytes TreeBytes => HasFiles ? _treeBytes : new(Sizes.TotalBytes, Sizes.DiskBytes);

    public long VersionsWritten { get; private set; }

    public KeySizes Sizes { get; set; }

    /// <summary>
    /// The revisions of the last compaction, change and delete among the keys of Akka.Persistence journals, which are compacted separately.
    /// </summary>
    public JournalHistory Journals { get; set; }

    /// <summary>
    /// The new versions whose values must be written to value files. The store collects them once they are visible to readers.
    /// </summary>
    public List<KeyVersion> Unwritten { get; } = [];

    /// <summary>The current root, valid only until the next edit. Use <see cref="Freeze"/> to get an immutable root.</summary>
    public KeyIndexRoot Current => new(_root, Live, Leases, Sizes)
    {
        Older = Older, TreeBytes = TreeBytes, MeasuredAt = MeasuredAt,
        History = History, Revision = History.Revision, Oldest = History.Oldest, Journals = Journals,
    };

    /// <summary>The leases. Edits keep each lease's set of attached keys up to date.</summary>
    public LeaseTable Leases { get; set; } = LeaseTable.Empty;

    public int Live { get; private set; }

    public TreeCompactor Compactor => field ??= new(this);

    /// <inheritdoc cref="DeferredTrees.BuiltBytes"/>
    public long DeferredBytes => _deferred.BuiltBytes;

    public KeyVersion? FindLive(ReadOnlySpan<byte> key, long revision = IKeyReader.Newest) => Current.FindLive(key, revision);

    public int Count(KeyInterval interval) => Current.Count(interval);

    public int? TryListFirst(KeyInterval interval, Span<KeyVersion> found) => Current.TryListFirst(interval, found);

    public long MeasureLoaded(KeyVersion version) => Older.IsEmpty ? 0 : Sizes.Measure(version, withKey: true).Keys;

    public int? TryCount(KeyInterval interval, long revision) => Current.TryCount(interval, revision);

    public LiveKeys Scan(KeyInterval interval, long revision = IKeyReader.Newest) => Current.Scan(interval, revision);

    public LiveKeys ScanCounted(KeyInterval interval, int count) => Current.ScanCounted(interval, count);

    public IEnumerable<KeyVersion> Versions(ReadOnlyMemory<byte> from = default, long revision = IKeyReader.Newest) =>
        Current.Versions(from, revision);

    public byte[]? FindLeaseKey(Lease lease, byte[] from, Func<byte[], bool> isAcceptable) =>
        Current.FindLeaseKey(lease, from, isAcceptable);

    IKeyReader IKeyIndex.Freeze() => Freeze();

    /// <summary>
    /// Returns the current index as an immutable root. Later edits copy its nodes, unless the root is built lazily (see
    /// <see cref="DeferredTrees"/>).
    /// </summary>
    public KeyIndexRoot Freeze()
    {
        // With older layers, a put can add a version in place to a leaf that readers share, so a frozen root must hide versions after its
        // own revision. A fork (which has a _parent) is exempt, because it never puts in place.
        var hidesLaterPuts = HasFiles && _parent.Node is null;
        var deferred = hidesLaterPuts ? _deferred.TryDefer(_root, History, VersionsWritten) : null;
        if (deferred is null) _generation++;
        return Current with { HidesLaterPuts = hidesLaterPuts, Deferred = deferred };
    }

    public void Revert(IKeyReader frozen)
    {
        CopyStateFrom((KeyIndexRoot)frozen);
        History.Undo();
        while (Unwritten is [.., var last] && last.ModRevision > History.Revision) Unwritten.RemoveAt(Unwritten.Count - 1);
    }

    /// <summary>Returns a copy that another thread can edit. This index must not change while the copy is in use.</summary>
    /// <param name="rangeDeleteOptions">
    /// The thresholds for range tombstones. If it is null, or if there are no older layers, each deleted key gets its own tombstone.
    /// </param>
    public KeyIndex Fork(ValueStoreOptions? rangeDeleteOptions = null)
    {
        _generation++;
        return new(_root, Live, Sizes, new(), Leases)
        {
            _generation = _generation, _treeBytes = _treeBytes, _parent = Current, Older = Older, Journals = Journals,
            _rangeDeleteOptions = Older.IsEmpty ? null : rangeDeleteOptions,
        };
    }

    /// <summary>
    /// Like <see cref="Fork"/>, but starts from a frozen root and can be called on any thread. Its edits cannot be adopted.
    /// </summary>
    public static KeyIndex CreateDraft(KeyIndexRoot frozen)
    {
        var draft = new KeyIndex { _parent = frozen };
        draft.CopyStateFrom(frozen);

        // The store can still put newer versions into the frozen leaves in place. Editing a copy of such a leaf would expose those
        // versions, so start an empty tree and read the frozen tree as a layer, which hides them.
        draft.StartTree(frozen.AllLayers);
        return draft;
    }

    /// <summary>Takes over the edits of a fork. They become the revision in progress.</summary>
    public void Adopt(KeyIndex fork)
    {
        Invariant.Check(fork._parent.Node == _root && fork._parent.Older == Older, "the index has changed while a fork of it was in use");
        Invariant.Check(History.Pending.Count == 0, "a fork was adopted during a revision");
        CopyStateFrom(fork.Current);
        _generation = fork._generation;
        VersionsWritten += fork.VersionsWritten;
        if (fork._hasSealed) StartHistory(History.Revision + 1);
        else History.AdoptPending(fork.History);
        Unwritten.AddRange(fork.Unwritten);
    }

    public void Put(ReadOnlySpan<byte> key, ReadOnlyMemory<byte> value, long revision, long lease = 0, bool isFinal = false) =>
        Apply(new(key, revision, _generation, Older) { Value = value, Lease = lease, IsInPlace = isFinal && HasFiles });

    /// <summary>Returns the live version of a key in the older layers, or null if there is none, or if the tree has the key.</summary>
    public KeyVersion? FindBelowTree(ReadOnlySpan<byte> key) => !Older.IsEmpty && _root.Find(key) is null ? Older.FindLive(key) : null;

    /// <summary>
    /// Like <see cref="Put"/>, but reads no file, because the caller passes the replaced version from <see cref="FindBelowTree"/> as
    /// <paramref name="below"/>. The put cannot be reverted.
    /// </summary>
    public void PutOver(KeyVersion? below, ReadOnlySpan<byte> key, ReadOnlyMemory<byte> value, long revision) =>
        Apply(new(key, revision, _generation, LayerStack.Empty) { Value = value, Previous = below, IsInPlace = HasFiles && below is null });

    /// <summary>Like <see cref="PutOver"/>, but deletes the key if it exists.</summary>
    public void DeleteOver(KeyVersion? below, ReadOnlySpan<byte> key, long revision)
    {
        if ((_root.Find(key) ?? below) is { IsLive: true } current) Delete(current, revision);
    }

    /// <summary>
    /// Allocates one shared array where possible, which is less work for the garbage collector. That suits only values that leave memory
    /// together, when their tree is flushed or they are written to a value file. Without SSTables, compaction frees values individually.
    /// </summary>
    public Memory<byte>[] AllocateValues(List<int> lengths)
    {
        var areFreedTogether = HasFiles && (lengths.Min() >= Sizes.MinDiskBytes || lengths.Max() < Sizes.MinDiskBytes);
        var sum = lengths.Sum();
        var shared = areFreedTogether && sum <= ushort.MaxValue ? new byte[sum] : null;
        var values = new Memory<byte>[lengths.Count];
        var start = 0;
        for (var i = 0; i < values.Length; i++)
        {
            values[i] = shared?.AsMemory(start, lengths[i]) ?? new byte[lengths[i]];
            start += lengths[i];
        }

        return values;
    }

    public void PutAllocated(ReadOnlySpan<byte> key, Memory<byte> value, long revision) =>
        Apply(new(key, revision, _generation, Older) { Value = value, SharesArray = true });

    public void PutInSeries(byte[] key, int prefixLength, Memory<byte> value, long revision)
    {
        _deferred.OnPutInSeries();
        Apply(new(key, revision, _generation, Older) { Value = value, SharesArray = true, SeriesKey = key, PrefixLength = prefixLength });
    }

    public void PutVersion(ReadOnlySpan<byte> key, ReadOnlyMemory<byte> value, long revision, long version) =>
        Apply(new(key, revision, _generation, Older) { Value = value, MinVersion = version });

    public void Rename(KeyVersion current, ReadOnlySpan<byte> key, ReadOnlyMemory<byte> value, long revision)
    {
        Delete(current, revision);
        Apply(
            new(key, revision, _generation, Older) { Value = value, MinVersion = current.Version + 1, CreatedAt = current.CreateRevision });
    }

    public void KeepValue(KeyVersion current, long revision, long lease) => Apply(Sizes.BelongsOnDisk(current)
        ? new(current.Key, revision, _generation, Older) { KeepsValue = true, Lease = lease, Previous = current }
        : new(current.Key, revision, _generation, Older) { Value = current.Value, Lease = lease, Previous = current });

    public void Delete(KeyVersion current, long revision) =>
        Apply(new(current.Key, revision, _generation, Older) { IsDelete = true, Previous = current });

    public bool TryDeleteRange(KeyInterval interval, int count, long revision) =>
        !interval.IsSingle && TryDeleteRange(KeyRange.Of(interval), null, count, revision);

    /// <summary>Like <see cref="TryDeleteRange(KeyInterval, int, long)"/>, for the keys of a lease.</summary>
    public bool TryDeleteRange(Lease lease, long revision) => TryDeleteRange(KeyRange.All, lease, lease.KeyCount, revision);

    /// <summary>Raises the compaction revision of the journal keys, and marks the measured size of the history as outdated.</summary>
    public void CompactJournals(long revision)
    {
        // At the first journal compaction, assume that a delete has just happened, because a snapshot from an earlier feature level does
        // not record the last delete.
        Journals = new(revision, Journals.LastChange, Math.Max(Journals.LastDelete, Journals.Compacted == 0 ? revision : 0));
        MeasuredAt = Math.Min(MeasuredAt, History.Oldest - 1);
    }

    /// <summary>Removes a key from the tree if this tombstone is its only version.</summary>
    public void RemoveDeleted(KeyVersion tombstone)
    {
        Invariant.Check(!tombstone.IsLive, $"a compaction would remove a key that has existed since revision {tombstone.CreateRevision}");
        if (KeyRemoval.TryRemove(ref _root, tombstone, _generation)) Sizes = Sizes.Without(tombstone);
    }

    /// <summary>Freezes the tree as the newest older layer, and starts an empty tree. No revision may be in progress.</summary>
    public void Seal()
    {
        Invariant.Check(History.Pending.Count == 0, "a tree was sealed during a revision");
        if (_root.Count == 0) return;
        StartTree(Older.WithNewest(new Memtable(Current)));
        StartHistory(History.Revision);
    }

    /// <inheritdoc cref="LayerStack.Replace"/>
    public void Replace(ImmutableArray<ILayer> inputs, ImmutableArray<ILayer> outputs)
    {
        Older = Older.Replace(inputs, outputs);
        Invariant.Check(Live == Older.NetKeys + _root.Counts.Net, $"the index counts {Live} keys, but its layers have another number");
    }

    /// <summary>
    /// Updates the size of the history from a background measurement, so that compacted versions no longer count. An outdated measurement
    /// is ignored.
    /// </summary>
    /// <param name="root">The root that was measured.</param>
    /// <param name="history">The result of its <see cref="KeyIndexRoot.MeasureHistory"/>.</param>
    public void SetMeasured(KeyIndexRoot root, StoredBytes history)
    {
        if (Older.IsEmpty || MeasuredAt != root.MeasuredAt || History.Oldest < root.Oldest) return;
        Sizes = Sizes.WithHistory(Sizes.History - root.Sizes.History + history);
        MeasuredAt = root.Oldest;
    }

    /// <summary>
    /// Finishes the edits of a fork, so that its revision is either entirely in the tree or entirely in the older layers.
    /// </summary>
    public void CompleteFork()
    {
        History.SortPending();
        if (_hasSealed) SealRevision();
    }

    private void CopyStateFrom(KeyIndexRoot root)
    {
        _root = root.Node;
        Live = root.Live;
        _treeBytes = root.TreeBytes;
        Leases = root.Leases;
        Sizes = root.Sizes;
        Older = root.Older;
        Journals = root.Journals;
    }

    /// <summary>
    /// Adds a range tombstone as the newest older layer. Returns false, without changing anything, if this fork cannot use range tombstones
    /// or the delete is too small for one.
    /// </summary>
    private bool TryDeleteRange(KeyRange keys, Lease? lease, int expectedKeys, long revision)
    {
        if (_rangeDeleteOptions is null) return false;
        var leaseId = lease?.Id ?? 0;
        var addedBytes = Sizes.TotalBytes - _parent.Sizes.TotalBytes;
        if (!RangeTombstoneBuilder.IsLargeEnough(Current.AllLayers.ListLive(keys, leaseId), expectedKeys, addedBytes, _rangeDeleteOptions))
            return false;

        // Extend the newest layer instead of adding one, if it is a range tombstone of this same transaction and neither delete is for a
        // lease (Lease is zero). That is impossible if the transaction has since written a key in this range, because the tree lies above
        // that layer.
        var earlier = lease is null && Older.All[0] is RangeTombstone { Lease: 0 } top && top.LastRevision == revision && !HasInTree(keys)
            ? top
            : null;
        if (earlier is null) SealRevision();
        var builder = new RangeTombstoneBuilder(revision, Sizes, _rangeDeleteOptions.BlockBytes);
        foreach (var range in earlier?.FindGaps(keys) ?? [keys])
            builder.Add(range, Older.ListLive(range, leaseId), expectedKeys, isLease: lease is not null);
        Invariant.Check(builder.Count == expectedKeys, $"a delete has found {builder.Count} keys, but the index counts {expectedKeys}");

        Older = earlier is null
            ? Older.WithNewest(new RangeTombstone(revision, leaseId, [.. builder.Spans]))
            : Older.From(1).WithNewest(earlier.With(builder.Spans));
        Live -= builder.Count;
        Sizes = builder.Sizes;
        Leases = Leases.WithoutKeys(builder.KeysByLease);
        if (builder.HasJournalKeys) Journals = new(Journals.Compacted, revision, revision);
        return true;
    }

    private bool HasInTree(KeyRange keys) =>
        _root.List(keys.From, onlyHeads: false).FirstOrDefault() is { } first && !keys.EndsBefore(first.Key);

    /// <summary>
    /// Freezes a fork's tree, including its pending revision, as an older layer. The first tree that a fork freezes uses the parent's
    /// history.
    /// </summary>
    private void SealRevision()
    {
        History.SortPending();
        var tree = _hasSealed ? Current : Current with { History = _parent.History, Revision = _parent.Revision };
        if (_root.Count > 0) StartTree(Older.WithNewest(new Memtable(tree, [.. History.Pending])));
        History.Undo();
        _hasSealed = true;
    }

    private void StartTree(LayerStack older)
    {
        Older = older;
        Leases = Leases.WithoutRecentKeys();
        _root = new IndexLeaf(_generation);
        _treeBytes = default;
    }

    private void StartHistory(long revision) => History = new([], revision, History.Oldest) { Start = revision, Gaps = History.Gaps };

    private void Apply(TreeEdit edit)
    {
        _root = edit.ApplyTo(_root);
        var added = edit.Added;
        History.Add(added);
        if (Sizes.BelongsOnDisk(added) && !edit.KeepsValue) Unwritten.Add(added);
        VersionsWritten++;
        Live += edit.Delta.Net;
        Invariant.Check(Live >= 0, $"revision {added.ModRevision} deletes a key from an index that counts no keys");
        Sizes = Sizes.With(added, edit.Previous);
        _treeBytes += Sizes.Measure(added, withKey: added.Older is null);
        if (CompactionWatermark.IsJournal(added.Key))
            Journals = new(Journals.Compacted, added.ModRevision, edit.IsDelete ? added.ModRevision : Journals.LastDelete);
        var leaseBefore = edit.Previous?.Lease ?? 0;
        if (leaseBefore != added.Lease) Leases = Leases.Move(added.Key, leaseBefore, added.Lease);
    }
}
