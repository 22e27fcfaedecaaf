using ActorQuorum.StateMachine.History;

namespace ActorQuorum.StateMachine.Index;

/// <summary>
/// The key index, a copy-on-write B+tree. Frozen roots never change: an edit modifies nodes created since the last freeze in place and
/// copies older nodes. Each node is therefore copied at most once between two freezes. Only one thread may edit the index.
/// </summary>
internal sealed class KeyIndex
{
    private IndexNode _root = new IndexLeaf(edition: 0);
    private long _edition;
    private int _live;

    /// <summary>How far <see cref="DropBeforeOldest"/> has read the versions of revision <see cref="_oldest"/>.</summary>
    private KeyHistory.Reader _oldestReader;
    private long _oldest = long.MinValue;

    public KeyIndex()
    {
    }

    /// <summary>Creates an index from the output of <see cref="KeyIndexBuilder"/>, taking ownership of <paramref name="root"/>.</summary>
    public KeyIndex(IndexNode root, int live, KeySizes sizes, KeyHistory history, LeaseTable leases) =>
        (_root, _live, Sizes, History, Leases) = (root, live, sizes, history, leases);

    public KeyHistory History { get; } = new();

    public long VersionsWritten { get; private set; }

    public KeySizes Sizes { get; set; }

    /// <summary>The new versions whose values belong on the disk. The store takes them once readers can see them.</summary>
    public List<KeyVersion> Unwritten { get; } = [];

    /// <summary>The current root, valid only until the next edit. Use <see cref="Freeze"/> to get an immutable root.</summary>
    public KeyIndexRoot Current => new(_root, _live, Leases, Sizes);

    /// <summary>The leases. Edits keep each lease's set of attached keys up to date.</summary>
    public LeaseTable Leases { get; set; } = LeaseTable.Empty;

    /// <summary>Returns the current index as a root that never changes. Later edits copy its nodes.</summary>
    public KeyIndexRoot Freeze()
    {
        _edition++;
        return Current;
    }

    /// <summary>
    /// Rolls the index back to a root returned by <see cref="Freeze"/>. All edits since then must belong to the revision in progress.
    /// </summary>
    public void Revert(KeyIndexRoot frozen)
    {
        (_root, _live, Leases, Sizes) = (frozen.Node, frozen.Live, frozen.Leases, frozen.Sizes);
        History.Undo();
        while (Unwritten is [.., var last] && last.ModRevision > History.Revision) Unwritten.RemoveAt(Unwritten.Count - 1);
    }

    /// <summary>Returns a copy that another thread can edit. This index must not change while the copy is in use.</summary>
    public KeyIndex Fork() => new(_root, _live, Sizes, new(), Leases) { _edition = ++_edition };

    /// <summary>Takes over the edits of a fork. They become the revision in progress.</summary>
    public void Adopt(KeyIndex fork)
    {
        (_root, _live, _edition, Leases, Sizes) = (fork._root, fork._live, fork._edition, fork.Leases, fork.Sizes);
        VersionsWritten += fork.VersionsWritten;
        History.AdoptPending(fork.History);
        Unwritten.AddRange(fork.Unwritten);
    }

    /// <summary>Adds a version of a key.</summary>
    /// <returns>The previous version, or null if there is none.</returns>
    public KeyVersion? Put(ReadOnlySpan<byte> key, ReadOnlyMemory<byte> value, long revision, long lease = 0) =>
        Apply(new Edit(key, value, revision, lease, isDelete: false));

    /// <summary>Adds a version of a live key that shares the value of its predecessor.</summary>
    public void KeepValue(KeyVersion current, long revision, long lease) => Apply(Sizes.BelongsOnDisk(current)
        ? new Edit(current.Key, default, revision, lease, isDelete: false) { KeepsValue = true }
        : new Edit(current.Key, current.Value, revision, lease, isDelete: false));

    /// <summary>Deletes a live key by adding a tombstone.</summary>
    public void Delete(ReadOnlySpan<byte> key, long revision) => Apply(new Edit(key, default, revision, lease: 0, isDelete: true));

    /// <summary>
    /// Removes the versions that are no longer visible at revision <paramref name="compacted"/> or later, and the keys that were deleted
    /// before that revision. Checks at most <paramref name="limit"/> versions.
    /// </summary>
    /// <returns>The number of checked versions. If it is below the limit, nothing is left to remove.</returns>
    public long Drop(long compacted, long limit)
    {
        History.CompactTo(compacted);
        var dropped = 0L;
        while (dropped < limit && History.TakeCompacted() is { } version)
        {
            Sizes = Sizes.WithoutOlderThan(version);
            version.DropOlder();
            if (!version.IsLive && KeyRemoval.TryRemove(ref _root, version, _edition))
            {
                Sizes = Sizes.Without(version);
            }

            dropped++;
        }

        return dropped;
    }

    /// <summary>
    /// Removes the versions that were superseded exactly at the oldest readable revision. <see cref="Drop"/> leaves those versions in
    /// place, and must have finished before this method is called. Checks at most <paramref name="limit"/> versions.
    /// </summary>
    /// <returns>The number of checked versions. If it is below the limit, nothing is left to remove.</returns>
    public long DropBeforeOldest(long limit)
    {
        if (_oldest != History.Oldest) (_oldest, _oldestReader) = (History.Oldest, History.ReadFrom(History.Oldest));
        var dropped = 0L;
        while (dropped < limit && _oldestReader.MoveNext() && _oldestReader.Current.ModRevision == _oldest)
        {
            Sizes = Sizes.WithoutOlderThan(_oldestReader.Current);
            _oldestReader.Current.DropOlder();
            dropped++;
        }

        return dropped;
    }

    private KeyVersion? Apply(Edit edit)
    {
        var root = Write(_root, ref edit, isRightmost: true);
        History.Add(edit.NewVersion!);
        if (Sizes.BelongsOnDisk(edit.NewVersion!) && !edit.KeepsValue) Unwritten.Add(edit.NewVersion!);
        VersionsWritten++;
        _live += edit.LiveDelta;
        Sizes = Sizes.With(edit.NewVersion!, edit.Previous);
        var (leaseBefore, lease) = (edit.Previous?.Lease ?? 0, edit.NewVersion!.Lease);
        if (leaseBefore != lease) Leases = Leases.Move(edit.NewVersion.Key, leaseBefore, lease);
        if (edit.Right is { } right)
        {
            var top = new IndexBranch(_edition);
            top.Insert(0, new IndexChild([], root, _live - right.Live));
            top.Insert(1, right);
            root = top;
        }

        _root = root;
        return edit.Previous;
    }

    private IndexNode Write(IndexNode node, ref Edit edit, bool isRightmost) =>
        node is IndexBranch branch ? WriteBranch(branch, ref edit, isRightmost) : WriteLeaf((IndexLeaf)node, ref edit, isRightmost);

    private IndexLeaf WriteLeaf(IndexLeaf leaf, ref Edit edit, bool isRightmost)
    {
        var writable = leaf.Edition == _edition ? leaf : leaf.Copy(_edition);
        var at = writable.Search(edit.Key);
        if (at >= 0)
        {
            ref var slot = ref writable.Slots[at];
            slot.Newest = edit.CreateVersion(slot.Key, slot.Newest);
            return writable;
        }

        at = ~at;
        var storedKey = edit.Key.ToArray();
        var inserted = new IndexSlot(storedKey, edit.CreateVersion(storedKey, null));
        if (writable.Count < IndexNode.Capacity)
        {
            writable.Insert(at, inserted);
            return writable;
        }

        var splitIndex = GetSplitIndex(at, isRightmost);
        var right = writable.SplitOff(splitIndex);
        if (at > splitIndex || splitIndex == IndexNode.Capacity)
        {
            right.Insert(at - splitIndex, inserted);
        }
        else
        {
            writable.Insert(at, inserted);
        }

        edit.Right = new IndexChild(right.Slots[0].Key, right, right.Live);
        return writable;
    }

    private IndexBranch WriteBranch(IndexBranch branch, ref Edit edit, bool isRightmost)
    {
        var writable = branch.Edition == _edition ? branch : branch.Copy(_edition);
        var at = writable.Search(edit.Key);
        ref var child = ref writable.Children[at];
        child.Node = Write(child.Node, ref edit, isRightmost && at == writable.Count - 1);
        child.Live += edit.LiveDelta;
        if (edit.Right is not { } sibling)
        {
            return writable;
        }

        child.Live -= sibling.Live;
        edit.Right = null;
        at++;
        if (writable.Count < IndexNode.Capacity)
        {
            writable.Insert(at, sibling);
            return writable;
        }

        var splitIndex = GetSplitIndex(at, isRightmost);
        var right = writable.SplitOff(splitIndex);
        if (at > splitIndex || splitIndex == IndexNode.Capacity)
        {
            right.Insert(at - splitIndex, sibling);
        }
        else
        {
            writable.Insert(at, sibling);
        }

        edit.Right = new IndexChild(right.Children[0].LowKey, right, right.CountLive(right.Count));
        return writable;
    }

    // A full node is normally split in half. An append at the right edge of the tree starts a new node instead, so that ascending inserts
    // fill their nodes completely. Doing the same elsewhere in the tree could leave many nodes with only one key.
    private static int GetSplitIndex(int at, bool isRightmost) =>
        isRightmost && at == IndexNode.Capacity ? IndexNode.Capacity : IndexNode.Capacity / 2;

    private ref struct Edit(ReadOnlySpan<byte> key, ReadOnlyMemory<byte> value, long revision, long lease, bool isDelete)
    {
        private readonly ReadOnlyMemory<byte> _value = value;
        private readonly long _revision = revision;
        private readonly long _lease = lease;
        private readonly bool _isDelete = isDelete;

        public ReadOnlySpan<byte> Key { get; } = key;

        public bool KeepsValue { get; init; }

        public KeyVersion? Previous { get; private set; }

        public KeyVersion? NewVersion { get; private set; }

        public int LiveDelta { get; private set; }

        /// <summary>The right half of a split node, which the parent must insert.</summary>
        public IndexChild? Right { get; set; }

        public KeyVersion CreateVersion(byte[] storedKey, KeyVersion? older)
        {
            Previous = older;
            if (_isDelete)
            {
                LiveDelta = older is { IsLive: true } ? -1 : throw new InvalidOperationException("Only a live key can be deleted.");
                return NewVersion = KeyVersion.Tombstone(storedKey, older, _revision);
            }

            LiveDelta = older is { IsLive: true } ? 0 : 1;
            return NewVersion = KeepsValue
                ? KeyVersion.KeepValue(older!, _revision, _lease)
                : KeyVersion.Put(storedKey, older, _revision, _value, _lease);
        }
    }
}
