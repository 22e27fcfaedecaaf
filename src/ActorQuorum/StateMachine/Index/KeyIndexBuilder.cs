using ActorQuorum.StateMachine.History;

namespace ActorQuorum.StateMachine.Index;

/// <summary>Bulk-loads a key index from sorted keys: it fills the leaves, then builds the branches bottom-up.</summary>
/// <param name="minDiskBytes">See <see cref="KeySizes.MinDiskBytes"/>.</param>
internal sealed class KeyIndexBuilder(int minDiskBytes = 0)
{
    private readonly List<IndexChild> _leaves = [];
    private IndexLeaf _leaf = new(edition: 0);

    public int Live { get; private set; }

    public KeySizes Sizes { get; private set; } = new() { MinDiskBytes = minDiskBytes };

    /// <summary>Adds a key, which must be greater than all keys before it.</summary>
    public void Add(byte[] key, KeyVersion newest)
    {
        if (_leaf.Count == IndexNode.Capacity)
        {
            CloseLeaf();
        }

        _leaf.Insert(_leaf.Count, new IndexSlot(key, newest));
        Live += newest.IsLive ? 1 : 0;
        AddSizes(newest);
    }

    /// <summary>Returns the root. No keys can be added afterwards.</summary>
    public IndexNode Build()
    {
        CloseLeaf();
        var level = _leaves;
        while (level.Count > 1)
        {
            level = BuildParentLevel(level);
        }

        return level[0].Node;
    }

    /// <summary>Adds the sizes of a key's versions, oldest first.</summary>
    private void AddSizes(KeyVersion newest)
    {
        if (newest.Older is null)
        {
            Sizes = Sizes.With(newest, null);
            return;
        }

        List<KeyVersion> versions = [];
        for (var version = newest; version is not null; version = version.Older)
        {
            versions.Add(version);
        }

        for (var i = versions.Count - 1; i >= 0; i--)
        {
            Sizes = Sizes.With(versions[i], versions[i].Older);
        }
    }

    private static List<IndexChild> BuildParentLevel(List<IndexChild> nodes)
    {
        var branches = new List<IndexChild>((nodes.Count / IndexNode.Capacity) + 1);
        for (var from = 0; from < nodes.Count; from += IndexNode.Capacity)
        {
            var branch = new IndexBranch(edition: 0);
            for (var i = from; i < Math.Min(from + IndexNode.Capacity, nodes.Count); i++)
            {
                branch.Insert(branch.Count, nodes[i]);
            }

            branches.Add(new IndexChild(nodes[from].LowKey, branch, branch.CountLive(branch.Count)));
        }

        return branches;
    }

    private void CloseLeaf()
    {
        _leaves.Add(new IndexChild(_leaf.Count == 0 ? [] : _leaf.Slots[0].Key, _leaf, _leaf.Live));
        _leaf = new IndexLeaf(edition: 0);
    }
}
