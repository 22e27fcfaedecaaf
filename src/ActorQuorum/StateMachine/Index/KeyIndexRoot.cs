using ActorQuorum.Commands;

namespace ActorQuorum.StateMachine.Index;

/// <summary>The root of the key index, used to find, count and scan keys.</summary>
/// <remarks>Once frozen, a root never changes, so any thread can read it.</remarks>
/// <param name="Node">The root node.</param>
/// <param name="Live">The number of live keys.</param>
/// <param name="Leases">The leases and their keys.</param>
/// <param name="Sizes">The memory usage of the keys.</param>
internal readonly record struct KeyIndexRoot(IndexNode Node, int Live, LeaseTable Leases, KeySizes Sizes)
{
    /// <summary>A sentinel revision that selects the newest version of each key.</summary>
    public const long Newest = long.MaxValue;

    public bool TryFind(ReadOnlySpan<byte> key, out IndexSlot found) =>
        TryFindSlot(key, out found) && found.Newest.IsLive;

    /// <summary>Finds a key as it was at <paramref name="revision"/>. Returns false if it did not exist then.</summary>
    public bool TryFind(ReadOnlySpan<byte> key, long revision, out IndexSlot found)
    {
        var version = TryFindSlot(key, out found) ? found.Newest.At(revision) : null;
        if (version is not { IsLive: true })
        {
            return false;
        }

        found.Newest = version;
        return true;
    }

    /// <summary>
    /// Counts the live keys in <paramref name="interval"/> without visiting them, by descending the tree once for each end of the range.
    /// </summary>
    public int Count(KeyInterval interval)
    {
        if (interval.IsSingle)
        {
            return TryFind(interval.Start.Span, out _) ? 1 : 0;
        }

        var end = interval.IsOpen ? Live : CountBelow(interval.RangeEnd.Span);
        return Math.Max(0, end - CountBelow(interval.Start.Span));
    }

    /// <summary>The keys of <paramref name="interval"/> that were live at <paramref name="revision"/>, in ascending order.</summary>
    public LiveKeys Scan(KeyInterval interval, long revision = Newest) => new(this, interval, revision);

    /// <summary>Returns all keys from the given one on, including deleted ones that have not been removed yet.</summary>
    public IEnumerable<IndexSlot> All(ReadOnlyMemory<byte> from = default)
    {
        var pending = new Stack<IndexNode>([Node]);
        while (pending.TryPop(out var node))
        {
            if (node is IndexBranch branch)
            {
                var first = from.IsEmpty ? 0 : branch.Search(from.Span);
                for (var i = branch.Count - 1; i >= first; i--) pending.Push(branch.Children[i].Node);
                continue;
            }

            var at = from.IsEmpty ? 0 : ((IndexLeaf)node).Search(from.Span);
            from = default;
            for (var i = at < 0 ? ~at : at; i < node.Count; i++) yield return ((IndexLeaf)node).Slots[i];
        }
    }

    private bool TryFindSlot(ReadOnlySpan<byte> key, out IndexSlot found)
    {
        var node = Node;
        while (node is IndexBranch branch)
        {
            node = branch.Children[branch.Search(key)].Node;
        }

        var leaf = (IndexLeaf)node;
        var at = leaf.Search(key);
        found = at >= 0 ? leaf.Slots[at] : default;
        return at >= 0;
    }

    private int CountBelow(ReadOnlySpan<byte> key)
    {
        var below = 0;
        var node = Node;
        while (node is IndexBranch branch)
        {
            var at = branch.Search(key);
            below += branch.CountLive(at);
            node = branch.Children[at].Node;
        }

        var leaf = (IndexLeaf)node;
        var slot = leaf.Search(key);
        return below + leaf.CountLive(slot >= 0 ? slot : ~slot);
    }
}
