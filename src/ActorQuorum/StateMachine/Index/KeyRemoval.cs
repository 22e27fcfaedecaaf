using ActorQuorum.StateMachine.History;

namespace ActorQuorum.StateMachine.Index;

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
    public static bool TryRemove(ref IndexNode root, KeyVersion tombstone, long edition)
    {
        if (!ReferenceEquals(root.Find(tombstone.Key), tombstone))
        {
            return false;
        }

        root = Remove(root, tombstone.Key, edition);
        while (root is IndexBranch { Count: 1 } branch)
        {
            root = branch.Children[0].Node;
        }

        return true;
    }

    private static IndexNode Remove(IndexNode node, ReadOnlySpan<byte> key, long edition)
    {
        if (node is IndexLeaf leaf)
        {
            var writable = leaf.Edition == edition ? leaf : leaf.Copy(edition);
            writable.RemoveAt(writable.Search(key));
            return writable;
        }

        var branch = (IndexBranch)node;
        var writableBranch = branch.Edition == edition ? branch : branch.Copy(edition);
        var at = writableBranch.Search(key);
        ref var child = ref writableBranch.Children[at];
        child.Node = Remove(child.Node, key, edition);
        if (child.Node.Count == 0)
        {
            writableBranch.RemoveAt(at);
        }
        else if (child.Node.Count < MergeThreshold
            && (at == 0 || !TryMerge(writableBranch, at - 1, edition))
            && at + 1 < writableBranch.Count)
        {
            TryMerge(writableBranch, at, edition);
        }

        return writableBranch;
    }

    // Merges a child with its right neighbour, unless the result would be too full.
    private static bool TryMerge(IndexBranch branch, int at, long edition)
    {
        ref var left = ref branch.Children[at];
        var right = branch.Children[at + 1];
        if (left.Node.Count + right.Node.Count > MaxMergedCount)
        {
            return false;
        }

        if (left.Node is IndexLeaf leaf)
        {
            var writable = leaf.Edition == edition ? leaf : leaf.Copy(edition);
            writable.Append((IndexLeaf)right.Node);
            left.Node = writable;
        }
        else
        {
            var inner = (IndexBranch)left.Node;
            var writable = inner.Edition == edition ? inner : inner.Copy(edition);
            writable.Append((IndexBranch)right.Node, right.LowKey);
            left.Node = writable;
        }

        left.Counts += right.Counts;
        branch.RemoveAt(at + 1);
        return true;
    }
}
