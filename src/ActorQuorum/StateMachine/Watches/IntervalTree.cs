using ActorQuorum.Commands;

namespace ActorQuorum.StateMachine.Watches;

/// <summary>
/// An interval tree, with which <see cref="WatchGroups"/> finds the key ranges that contain a key. It is an AVL tree, ordered by the start
/// of the ranges, in which each node also knows the furthest end in its subtree (Cormen et al., Introduction to Algorithms, "Interval
/// trees"). A search skips each subtree that ends before the key or starts after it, so it takes logarithmic time for each range found.
/// </summary>
internal sealed class IntervalTree<T>
{
    private Node? _root;

    /// <summary>Adds a range that is not yet in the tree. It must not be a single key.</summary>
    public void Add(KeyInterval keys, T value) => _root = Add(_root, new(keys, value));

    /// <summary>Removes a range that is in the tree.</summary>
    public void Remove(KeyInterval keys) => _root = Remove(_root!, keys);

    /// <summary>Appends the values of the ranges that contain a key, and returns the number of nodes that it has visited.</summary>
    public int Find(ReadOnlySpan<byte> key, List<T> found) => Find(_root, key, found);

    private static int Find(Node? node, ReadOnlySpan<byte> key, List<T> found)
    {
        var visited = 0;
        for (; node is not null; node = node.Right)
        {
            visited++;
            if (node.Furthest.Keys.IsBeyond(key)) break;
            visited += Find(node.Left, key, found);
            if (key.SequenceCompareTo(node.Keys.Start.Span) < 0) break;
            if (!node.Keys.IsBeyond(key)) found.Add(node.Value);
        }

        return visited;
    }

    private static Node Add(Node? node, Node added)
    {
        if (node is null) return Update(added);
        if (added.Keys.CompareTo(node.Keys) < 0) node.Left = Add(node.Left, added);
        else node.Right = Add(node.Right, added);
        return Balance(node);
    }

    private static Node? Remove(Node node, KeyInterval keys)
    {
        var order = keys.CompareTo(node.Keys);
        if (order != 0)
        {
            if (order < 0) node.Left = Remove(node.Left!, keys);
            else node.Right = Remove(node.Right!, keys);
            return Balance(node);
        }

        if (node.Right is null) return node.Left;
        var successor = node.Right;
        while (successor.Left is not null) successor = successor.Left;
        successor.Right = Remove(node.Right, successor.Keys);
        successor.Left = node.Left;
        return Balance(successor);
    }

    private static Node Balance(Node node)
    {
        if (node.Skew > 1)
        {
            if (node.Right!.Skew < 0) node.Right = RotateRight(node.Right);
            return RotateLeft(node);
        }

        if (node.Skew >= -1) return Update(node);
        if (node.Left!.Skew > 0) node.Left = RotateLeft(node.Left);
        return RotateRight(node);
    }

    private static Node RotateLeft(Node node)
    {
        var top = node.Right!;
        node.Right = top.Left;
        top.Left = Update(node);
        return Update(top);
    }

    private static Node RotateRight(Node node)
    {
        var top = node.Left!;
        node.Left = top.Right;
        top.Right = Update(node);
        return Update(top);
    }

    private static Node Update(Node node)
    {
        node.Height = 1 + Math.Max(node.Left?.Height ?? 0, node.Right?.Height ?? 0);
        node.Furthest = GetFurthest(GetFurthest(node, node.Left?.Furthest), node.Right?.Furthest);
        return node;
    }

    private static Node GetFurthest(Node node, Node? other) =>
        other is not null && (other.Keys.IsOpen || node.Keys.IsBeyond(other.Keys.RangeEnd.Span)) ? other : node;

    private sealed class Node(KeyInterval keys, T value)
    {
        public KeyInterval Keys => keys;

        public T Value => value;

        public Node? Left { get; set; }

        public Node? Right { get; set; }

        /// <summary>The node in this subtree whose range ends last.</summary>
        public Node Furthest { get; set; } = null!;

        public int Height { get; set; }

        /// <summary>How much higher the right subtree is than the left one.</summary>
        public int Skew => (Right?.Height ?? 0) - (Left?.Height ?? 0);
    }
}
