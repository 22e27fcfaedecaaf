using ActorQuorum.Core;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Lsm;

/// <summary>
/// One insertion of a key version into the <see cref="KeyIndex"/>'s memtable, a copy-on-write B+tree. Nodes of the current generation are
/// changed in place, and older ones are copied because readers share them. If the key's previous version cannot be read from the older LSM
/// layers, it throws and changes nothing.
/// </summary>
/// <remarks>
/// A series is a sequence of ascending inserts with one prefix, such as journal events. After a few such inserts, one check proves that the
/// older layers have no later key with that prefix, and the following inserts skip the lookup there.
/// </remarks>
internal ref struct TreeEdit(ReadOnlySpan<byte> key, long revision, long generation, LayerStack older)
{
    /// <summary>
    /// When a series reaches this length, the older layers are checked for a later key with its prefix. If they have none, the series keeps
    /// this length, which marks it as verified.
    /// </summary>
    private const byte VerifiedSeriesLength = 4;

    private readonly ReadOnlySpan<byte> _key = key;

    /// <summary>The right half of a split node, which the parent must insert.</summary>
    private IndexChild? _splitSibling;

    public ReadOnlyMemory<byte> Value { get; init; }

    /// <summary>Whether the value comes from <see cref="IKeyIndex.AllocateValues"/>.</summary>
    public bool SharesArray { get; init; }

    public long Lease { get; init; }

    /// <summary>The key, if it comes from <see cref="IKeyIndex.PutInSeries"/>.</summary>
    public byte[]? SeriesKey { get; init; }

    public int PrefixLength { get; init; }

    /// <summary>An existing version from another tree, to insert unchanged. See <see cref="DeferredTrees"/>.</summary>
    public KeyVersion? Existing { get; init; }

    /// <summary>A lower bound for the new <see cref="KeyVersion.Version"/>.</summary>
    public long MinVersion { get; init; }

    /// <summary>The create revision of a new key, if it is not this revision.</summary>
    public long CreatedAt { get; init; }

    public bool IsDelete { get; init; }

    /// <summary>Whether the new version reuses the previous version's value instead of <see cref="Value"/>.</summary>
    public bool KeepsValue { get; init; }

    /// <summary>
    /// Whether a put of an existing key may modify a frozen leaf, which avoids copying the path to that leaf. Readers are unaffected,
    /// because no key count changes and they skip versions newer than their own revision. Such a put cannot be undone. It is allowed only
    /// in an index with SSTables, where compaction does not unlink the older versions that readers fall back on.
    /// </summary>
    public bool IsInPlace { get; init; }

    /// <summary>The key's previous version. A caller that already knows it can set it, to avoid the lookup in the older layers.</summary>
    public KeyVersion? Previous { get; set; }

    public KeyVersion Added { get; private set; } = null!;

    /// <summary>How this edit changed the tree's key counts.</summary>
    public KeyCounts Delta { get; private set; }

    /// <summary>Returns the new root.</summary>
    public IndexNode ApplyTo(IndexNode root)
    {
        if (IsInPlace && TryOverwrite(root)) return root;
        root = Write(root, isRightmost: true);
        if (_splitSibling is not { } right) return root;
        var top = new IndexBranch(generation);
        top.Insert(0, new IndexChild([], root, root.Counts));
        top.Insert(1, right);
        return top;
    }

    private bool TryOverwrite(IndexNode node)
    {
        var leaf = node.FindLeaf(_key);
        var at = leaf.IndexOf(_key);
        if (at < 0 || !leaf.Slots[at].Newest.IsLive) return false;
        var current = leaf.Slots[at].Newest;
        var added = CreateVersion(current.Key, current);
        Volatile.WriteBarrier();
        leaf.Slots[at].Newest = added;
        return true;
    }

    private IndexNode Write(IndexNode node, bool isRightmost) =>
        node is IndexBranch branch ? WriteBranch(branch, isRightmost) : WriteLeaf((IndexLeaf)node, isRightmost);

    private IndexLeaf WriteLeaf(IndexLeaf leaf, bool isRightmost)
    {
        var writable = leaf.ToWritable(generation);
        var isAtEnd = SeriesKey is not null && writable.Slots is [.., var last] && _key.SequenceCompareTo(last.Key) > 0;
        var at = isAtEnd ? ~writable.Count : writable.Search(_key);
        if (at >= 0)
        {
            ref var slot = ref writable.Slots[at];
            slot.Newest = CreateVersion(slot.Key, slot.Newest);
            return writable;
        }

        at = ~at;
        var storedKey = SeriesKey ?? Existing?.Key ?? _key.ToArray();
        var length = SeriesKey is null || at == 0 ? 0 : MeasureSeries(writable.Slots[at - 1]);
        var inserted = new IndexSlot(storedKey, CreateVersion(storedKey, null, isNew: length == VerifiedSeriesLength));
        if (length > 0) Added.SeriesLength = (byte)length;
        if (writable.Count < IndexNode.Capacity)
        {
            writable.Insert(at, inserted);
            return writable;
        }

        // A series that fills most of a leaf will probably continue, so split at the insertion point to keep the leaf full.
        var isSeries = length == VerifiedSeriesLength && at > IndexNode.Capacity / 2;
        var splitIndex = isSeries ? at : GetSplitIndex(at, isRightmost);
        var right = writable.SplitOff(splitIndex);
        if (at > splitIndex || splitIndex == IndexNode.Capacity)
        {
            right.Insert(at - splitIndex, inserted);
        }
        else
        {
            writable.Insert(at, inserted);
        }

        _splitSibling = new IndexChild(right.Slots[0].Key, right, right.Counts);
        return writable;
    }

    private IndexBranch WriteBranch(IndexBranch branch, bool isRightmost)
    {
        var writable = branch.ToWritable(generation);
        var at = writable.Search(_key);
        ref var child = ref writable.Children[at];
        child.Node = Write(child.Node, isRightmost && at == writable.Count - 1);
        child.Counts += Delta;
        if (_splitSibling is not { } sibling)
        {
            return writable;
        }

        child.Counts -= sibling.Counts;
        _splitSibling = null;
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

        _splitSibling = new IndexChild(right.Children[0].LowKey, right, right.Counts);
        return writable;
    }

    // A full node is normally split in half. An append at the right edge of the tree starts a new node instead, so that ascending inserts
    // fill their nodes completely. Doing the same elsewhere in the tree could leave many nodes with only one key.
    private static int GetSplitIndex(int at, bool isRightmost) =>
        isRightmost && at == IndexNode.Capacity ? IndexNode.Capacity : IndexNode.Capacity / 2;

    /// <summary>
    /// Returns the length of the series including the new key, up to <see cref="VerifiedSeriesLength"/>. Returns zero if the key continues
    /// no series, or if the older layers have a later key with its prefix. One check of those layers is enough, because their content does
    /// not change while this tree is in use.
    /// </summary>
    private readonly int MeasureSeries(in IndexSlot before)
    {
        var prefix = _key[..PrefixLength];
        if (!before.Key.AsSpan().StartsWith(prefix)) return 0;
        var length = before.Newest.SeriesLength + 1;
        if (length != VerifiedSeriesLength) return Math.Min(length, VerifiedSeriesLength);
        var hasLaterKey = older.CountBelow(_key) < older.CountBelow(KeyRange.AfterPrefix(prefix));
        return hasLaterKey ? 0 : VerifiedSeriesLength;
    }

    /// <summary>Creates the new version, and sets <see cref="Previous"/>, <see cref="Added"/> and <see cref="Delta"/>.</summary>
    /// <param name="storedKey">The array that all versions of the key share.</param>
    /// <param name="inTree">The key's newest version in this tree, or null.</param>
    /// <param name="isNew">Whether the older layers are known to lack the key.</param>
    private KeyVersion CreateVersion(byte[] storedKey, KeyVersion? inTree, bool isNew = false)
    {
        if (Existing is not null) return UpdateDelta(Existing, inTree);
        if (inTree is not null) Previous = inTree;
        else if (Previous is null && !isNew) Previous = older.FindLive(storedKey);
        Invariant.Check(Previous is null || Previous.ModRevision <= revision, $"a key has a version after revision {revision} already");
        Invariant.Check(!(IsDelete || KeepsValue) || Previous is { IsLive: true }, "a key that does not exist was deleted or kept");

        if (IsDelete) Added = KeyVersion.Tombstone(storedKey, Previous!, revision);
        else if (KeepsValue) Added = KeyVersion.KeepValue(Previous!, revision, Lease);
        else Added = KeyVersion.Put(storedKey, Previous, revision, Value, Lease, MinVersion, SharesArray, CreatedAt);
        if (inTree is null && Previous is not null) Added.Shadow(Previous);
        return UpdateDelta(Added, inTree);
    }

    private KeyVersion UpdateDelta(KeyVersion added, KeyVersion? inTree)
    {
        Delta = KeyCounts.Of(added) - (inTree is null ? default : KeyCounts.Of(inTree));
        return added;
    }
}
