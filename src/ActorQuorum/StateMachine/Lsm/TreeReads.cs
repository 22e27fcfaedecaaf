using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Lsm;

/// <summary>Lookup, counting and enumeration for the in-memory B+tree (the memtable) of the <see cref="KeyIndex"/>.</summary>
internal static class TreeReads
{
    /// <summary>Returns the leaf that contains a key, or into which it would be inserted.</summary>
    public static IndexLeaf FindLeaf(this IndexNode node, ReadOnlySpan<byte> key)
    {
        while (node is IndexBranch branch) node = branch.Children[branch.Search(key)].Node;
        return (IndexLeaf)node;
    }

    /// <summary>Returns the newest version of a key, which can be a tombstone.</summary>
    public static KeyVersion? Find(this IndexNode node, ReadOnlySpan<byte> key)
    {
        var leaf = node.FindLeaf(key);
        var at = leaf.IndexOf(key);
        return at >= 0 ? leaf.Slots[at].Newest : null;
    }

    /// <inheritdoc cref="IVersionLayer.CountBelow"/>
    public static int CountBelow(this IndexNode node, ReadOnlySpan<byte> key) => node.CountKeysBelow(key).Net;

    public static KeyCounts CountKeysBelow(this IndexNode node, ReadOnlySpan<byte> key)
    {
        KeyCounts below = default;
        while (node is IndexBranch branch)
        {
            var at = branch.Search(key);
            below += branch.CountKeys(at);
            node = branch.Children[at].Node;
        }

        return below + node.CountKeys(CountSlotsBelow((IndexLeaf)node, key));
    }

    /// <summary>
    /// Lists the newest version of each key, starting at <paramref name="from"/>. With <paramref name="onlyHeads"/>, it skips tombstones
    /// that hide nothing in older LSM layers.
    /// </summary>
    public static IEnumerable<KeyVersion> List(this IndexNode root, ReadOnlyMemory<byte> from, bool onlyHeads)
    {
        var path = new Stack<(IndexNode Node, int Next)>();
        while (root is IndexBranch branch)
        {
            var at = branch.Search(from.Span);
            path.Push((branch, at + 1));
            root = branch.Children[at].Node;
        }

        path.Push((root, CountSlotsBelow((IndexLeaf)root, from.Span)));
        while (path.TryPop(out var step))
        {
            if (step.Node is IndexLeaf leaf)
            {
                if (step.Next == 0) leaf.Prefetch();
                for (var i = step.Next; i < leaf.Count; i++)
                    if (!onlyHeads || leaf.Slots[i].Newest.IsHead)
                        yield return leaf.Slots[i].Newest;
            }
            else if (step.Next < step.Node.Count)
            {
                var child = ((IndexBranch)step.Node).Children[step.Next];
                path.Push((step.Node, step.Next + 1));
                if (!onlyHeads || child.Counts != default) path.Push((child.Node, 0));
            }
        }
    }

    public static int CountSlotsBelow(this IndexLeaf leaf, ReadOnlySpan<byte> key)
    {
        var slot = leaf.Search(key);
        return slot >= 0 ? slot : ~slot;
    }
}
