using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Lsm;

/// <summary>
/// Removes a deleted key from the index's copy-on-write B+tree once its tombstone has been compacted. Empty nodes are removed and nearly
/// empty nodes are merged with a neighbour, so that short-lived keys do not leave a sparse tree. Nodes of an earlier generation are shared
/// with readers, so they are copied before they are modified.
/// </summary>
internal static class KeyRemoval
{
    // Leave free space in a merged node, so that the next few puts do not split it again.
    private const int MergeThreshold = IndexNode.Capacity / 4;
    private const int MaxMergedCount = IndexNode.Capacity * 3 / 4;

    /// <summary>Removes the key of a tombstone. Returns false if the key has since been re-created.</summary>
    public static bool TryRemove(ref IndexNode root, KeyVersion tombstone, long generation)
    {
        if (!ReferenceEquals(root.Find(tombstone.Key), tombstone))
        {
            return false;
        }

        root = Remove(root, tombstone.Key, generation);
        while (root is IndexBranch { Count: 1 } branch)
        {
            root = branch.Children[0].Node;
        }

        return true;
    }

    private static IndexNode Remove(IndexNode node, ReadOnlySpan<byte> key, long generation)
    {
        if (node is IndexLeaf leaf)
        {
            var writable = leaf.ToWritable(generation);
            writable.RemoveAt(writable.Search(key));
            return writable;
        }

        var writableBranch = ((IndexBranch)node).ToWritable(generation);
        var at = writableBranch.Search(key);
        ref var child = ref writableBranch.Children[at];
        child.Node = Remove(child.Node, key, generation);
        if (child.Node.Count == 0)
        {
            writableBranch.RemoveAt(at);
        }
        else if (child.Node.Count < MergeThreshold
            && (at == 0 || !TryMerge(writableBranch, at - 1, generation))
            && at + 1 < writableBranch.Count)
        {
            TryMerge(writableBranch, at, generation);
        }

        return writableBranch;
    }

    // Merges a child with its right neighbour, unless the result would be too full.
    private static bool TryMerge(IndexBranch branch, int at, long generation)
    {
        ref var left = ref branch.Children[at];
        var right = branch.Children[at + 1];
        if (left.Node.Count + right.Node.Count > MaxMergedCount)
        {
            return false;
        }

        if (left.Node is IndexLeaf leaf)
        {
            var writable = leaf.ToWritable(generation);
            writable.Append((IndexLeaf)right.Node);
            left.Node = writable;
        }
        else
        {
            var writable = ((IndexBranch)left.Node).ToWritable(generation);
            writable.Append((IndexBranch)right.Node, right.LowKey);
            left.Node = writable;
        }

        left.Counts += right.Counts;
        branch.RemoveAt(at + 1);
        return true;
    }
}
