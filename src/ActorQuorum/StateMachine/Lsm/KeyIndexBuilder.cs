using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Lsm;

/// <summary>
/// Bulk-loads an in-memory <see cref="KeyIndex"/> from the sorted keys of a snapshot: it fills the B+tree's leaves, then builds the
/// branches bottom-up.
/// </summary>
/// <param name="minDiskBytes">See <see cref="KeySizes.MinDiskBytes"/>.</param>
internal sealed class KeyIndexBuilder(int minDiskBytes = 0)
{
    private readonly List<IndexChild> _leaves = [];
    private readonly Dictionary<long, List<byte[]>> _keysByLease = [];
    private IndexLeaf _leaf = new(generation: 0);

    public int Live { get; private set; }

    public KeySizes Sizes { get; private set; } = new() { MinDiskBytes = minDiskBytes };

    /// <summary>Adds the versions of a key, which must be greater than all keys before it.</summary>
    public void Add(KeyVersion newest)
    {
        if (_leaf.Count == IndexNode.Capacity)
        {
            CloseLeaf();
        }

        _leaf.Insert(_leaf.Count, new IndexSlot(newest.Key, newest));
        Live += newest.IsLive ? 1 : 0;
        for (var version = newest; version is not null; version = version.Older) Sizes = Sizes.With(version, version.Older);
        if (newest.Lease == 0) return;
        if (!_keysByLease.TryGetValue(newest.Lease, out var keys)) _keysByLease[newest.Lease] = keys = [];
        keys.Add(newest.Key);
    }

    public Dictionary<long, int> CountKeysByLease() => _keysByLease.ToDictionary(lease => lease.Key, lease => lease.Value.Count);

    /// <summary>Returns the index. No keys can be added afterwards.</summary>
    public KeyIndex Build(long revision, long compacted, RevisionGaps gaps, IEnumerable<Lease> leases)
    {
        // Rebuild the history (the list of changes by revision) from each key's versions. Versions below the compacted revision are left
        // out, because watches cannot request them and they have no older versions left to free. If a key has several versions in one
        // revision, only the newest is listed.
        var root = BuildTree();
        List<KeyVersion> changes = [];
        foreach (var newest in root.List(from: default, onlyHeads: false))
            for (var version = newest; version?.ModRevision >= compacted; version = version.At(version.ModRevision - 1))
                changes.Add(version);
        var history = new KeyHistory(RevisionSort.Sort(changes).Select(position => changes[position]), revision, compacted) { Gaps = gaps };
        return new(root, Live, Sizes, history, LeaseTable.Restored(leases, _keysByLease));
    }

    private IndexNode BuildTree()
    {
        CloseLeaf();
        var level = _leaves;
        while (level.Count > 1)
        {
            level = BuildParentLevel(level);
        }

        return level[0].Node;
    }

    private static List<IndexChild> BuildParentLevel(List<IndexChild> nodes)
    {
        List<IndexChild> branches = [];
        foreach (var children in nodes.Chunk(IndexNode.Capacity))
        {
            var branch = new IndexBranch(generation: 0);
            foreach (var child in children) branch.Insert(branch.Count, child);
            branches.Add(new IndexChild(children[0].LowKey, branch, branch.Counts));
        }

        return branches;
    }

    private void CloseLeaf()
    {
        _leaves.Add(new IndexChild(_leaf.Count == 0 ? [] : _leaf.Slots[0].Key, _leaf, _leaf.Counts));
        _leaf = new IndexLeaf(generation: 0);
    }
}
