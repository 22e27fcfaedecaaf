using System.Runtime.CompilerServices;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Lsm;

/// <summary>
/// A node of the key index's copy-on-write B+tree. <see cref="KeyIndex.Freeze"/> normally starts a new generation. Nodes of earlier
/// generations are shared with readers, so they are copied before an edit, except as <see cref="TreeEdit.IsInPlace"/> allows.
/// </summary>
internal abstract class IndexNode(long generation)
{
    /// <summary>The maximum number of slots in a leaf, and of children in a branch.</summary>
    public const int Capacity = 32;

    /// <summary>The generation of the index in which the node was created.</summary>
    public long Generation { get; } = generation;

    /// <summary>The number of used slots or children.</summary>
    public int Count { get; set; }

    public KeyCounts Counts => CountKeys(Count);

    /// <summary>Counts the keys in the first slots or children.</summary>
    public abstract KeyCounts CountKeys(int count);
}

/// <summary>The key counts of a subtree.</summary>
/// <param name="Live">The number of live keys.</param>
/// <param name="Shadowing">The number of keys that shadow a live version in older LSM layers.</param>
internal readonly record struct KeyCounts(int Live, int Shadowing)
{
    /// <summary>The amount by which these keys change the live count of the older layers.</summary>
    public int Net => Live - Shadowing;

    public static KeyCounts operator +(KeyCounts left, KeyCounts right) => new(left.Live + right.Live, left.Shadowing + right.Shadowing);

    public static KeyCounts operator -(KeyCounts left, KeyCounts right) => new(left.Live - right.Live, left.Shadowing - right.Shadowing);

    public static KeyCounts Of(KeyVersion newest) => new(newest.IsLive ? 1 : 0, newest.ShadowsLive ? 1 : 0);
}

/// <summary>A key and its newest version, which may be a tombstone.</summary>
internal record struct IndexSlot(byte[] Key, KeyVersion Newest);

/// <summary>The slots of a leaf. They are stored inside the leaf, to save an allocation.</summary>
[InlineArray(IndexNode.Capacity)]
internal struct IndexSlots
{
    private IndexSlot _first;
}

/// <summary>One byte of the hash of each key in a leaf, stored inline.</summary>
[InlineArray(IndexNode.Capacity)]
internal struct IndexTags
{
    private byte _first;
}

/// <summary>A branch's entry for one subtree.</summary>
/// <param name="LowKey">A lower bound for the keys in the subtree. Not used for the first child of a branch.</param>
/// <param name="Node">The subtree.</param>
/// <param name="Counts">The keys in the subtree, for counting ranges and skipping deleted keys without visiting it.</param>
internal record struct IndexChild(byte[] LowKey, IndexNode Node, KeyCounts Counts);

/// <summary>A leaf, which holds one slot (a key and its newest version) for each of its keys, in key order.</summary>
internal sealed class IndexLeaf(long generation) : IndexNode(generation)
{
    private IndexSlots _slots;

    /// <summary>
    /// One byte of each key's hash, to avoid most key comparisons. The keys are scattered over the heap, so each comparison can cause a CPU
    /// cache miss.
    /// </summary>
    private IndexTags _tags;

    public Span<IndexSlot> Slots => ((Span<IndexSlot>)_slots)[..Count];

    private Span<byte> Tags => ((Span<byte>)_tags)[..Count];

    /// <summary>Returns this node if it belongs to the generation, and otherwise a copy that does (copy-on-write).</summary>
    public IndexLeaf ToWritable(long generation) =>
        Generation == generation ? this : new(generation) { Count = Count, _slots = _slots, _tags = _tags };

    /// <summary>Returns the slot of <paramref name="key"/>, or -1. Unlike <see cref="Search"/>, it rarely reads another key.</summary>
    public int IndexOf(ReadOnlySpan<byte> key)
    {
        var tag = GetTag(key);
        for (var at = 0; ; at++)
        {
            var skipped = Tags[at..].IndexOf(tag);
            if (skipped < 0) return -1;
            at += skipped;
            if (key.SequenceEqual(_slots[at].Key)) return at;
        }
    }

    /// <summary>Returns the slot of <paramref name="key"/>, or the bitwise complement of the slot where it would be inserted.</summary>
    public int Search(ReadOnlySpan<byte> key)
    {
        var slots = Slots;
        var low = 0;
        var high = slots.Length - 1;
        while (low <= high)
        {
            var middle = (low + high) >>> 1;
            var order = slots[middle].Key.AsSpan().SequenceCompareTo(key);
            if (order == 0)
            {
                return middle;
            }

            if (order < 0)
            {
                low = middle + 1;
            }
            else
            {
                high = middle - 1;
            }
        }

        return ~low;
    }

    public override KeyCounts CountKeys(int count)
    {
        KeyCounts sum = default;
        foreach (ref readonly var slot in Slots[..count]) sum += KeyCounts.Of(slot.Newest);
        return sum;
    }

    /// <summary>
    /// Touches all keys and versions so that the CPU loads them in parallel, whereas a scan would wait for each cache miss in turn.
    /// </summary>
    /// <returns>A meaningless sum, without which the compiler would remove the loads.</returns>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public long Prefetch()
    {
        var sum = 0L;
        foreach (ref readonly var slot in Slots) sum += slot.Key.Length + slot.Newest.ValueLength + slot.Newest.ModRevision;
        foreach (ref readonly var slot in Slots) sum += slot.Newest.Older?.ModRevision ?? 0;
        return sum;
    }

    /// <summary>Inserts a slot. The leaf must not be full.</summary>
    public void Insert(int at, IndexSlot slot)
    {
        Count++;
        var slots = Slots;
        slots[at..^1].CopyTo(slots[(at + 1)..]);
        slots[at] = slot;
        Tags[at..^1].CopyTo(Tags[(at + 1)..]);
        Tags[at] = GetTag(slot.Key);
    }

    public void RemoveAt(int at)
    {
        var slots = Slots;
        slots[(at + 1)..].CopyTo(slots[at..]);
        slots[^1] = default;
        Tags[(at + 1)..].CopyTo(Tags[at..]);
        Count--;
    }

    /// <summary>Appends the slots of the right sibling. This leaf must have enough free slots for them.</summary>
    public void Append(IndexLeaf right)
    {
        var at = Count;
        Count += right.Count;
        right.Slots.CopyTo(Slots[at..]);
        right.Tags.CopyTo(Tags[at..]);
    }

    /// <summary>Moves the slots starting at <paramref name="from"/> into a new leaf.</summary>
    public IndexLeaf SplitOff(int from)
    {
        var right = new IndexLeaf(Generation) { Count = Count - from };
        var moved = Slots[from..];
        moved.CopyTo(right.Slots);
        moved.Clear();
        Tags[from..].CopyTo(right.Tags);
        Count = from;
        return right;
    }

    private static byte GetTag(ReadOnlySpan<byte> key) => (byte)Crc32C.Append(0, key);
}

/// <summary>An inner node, with its subtrees in key order. Most copies never get another child, so a copy has no spare capacity.</summary>
internal sealed class IndexBranch(long generation) : IndexNode(generation)
{
    private const int GrowthStep = 4;

    private IndexChild[] _children = [];

    public Span<IndexChild> Children => _children.AsSpan(0, Count);

    /// <summary>Returns this node if it belongs to the generation, and otherwise a copy that does (copy-on-write).</summary>
    public IndexBranch ToWritable(long generation) =>
        Generation == generation ? this : new(generation) { Count = Count, _children = Children.ToArray() };

    public int Search(ReadOnlySpan<byte> key)
    {
        var children = Children;
        var low = 1;
        var high = children.Length;
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            if (children[middle].LowKey.AsSpan().SequenceCompareTo(key) <= 0)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return low - 1;
    }

    public override KeyCounts CountKeys(int count)
    {
        KeyCounts sum = default;
        foreach (ref readonly var child in Children[..count]) sum += child.Counts;
        return sum;
    }

    /// <summary>Inserts a child. The branch must not be full.</summary>
    public void Insert(int at, IndexChild child)
    {
        Grow(1);
        var children = Children;
        children[at..^1].CopyTo(children[(at + 1)..]);
        children[at] = child;
    }

    public void RemoveAt(int at)
    {
        var children = Children;
        children[(at + 1)..].CopyTo(children[at..]);
        children[^1] = default;
        Count--;
    }

    /// <summary>Appends the children of the right sibling, whose lower bound is <paramref name="lowKey"/>. They must fit.</summary>
    public void Append(IndexBranch right, byte[] lowKey)
    {
        var at = Count;
        Grow(right.Count);
        right.Children.CopyTo(Children[at..]);

        // The low key of the sibling's first child was unused until now, so it must be set.
        Children[at].LowKey = lowKey;
    }

    /// <summary>Moves the children starting at <paramref name="from"/> into a new branch.</summary>
    public IndexBranch SplitOff(int from)
    {
        var moved = Children[from..];
        var right = new IndexBranch(Generation) { Count = moved.Length, _children = moved.ToArray() };
        moved.Clear();
        Count = from;
        return right;
    }

    private void Grow(int added)
    {
        if (Count + added > _children.Length) Array.Resize(ref _children, Math.Min(Capacity, Count + Math.Max(added, GrowthStep)));
        Count += added;
    }
}
