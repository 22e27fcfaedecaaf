using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Lsm;

/// <summary>
/// An enumerator over the keys of a range that were live at a revision, which <see cref="IKeyReader.Scan"/> returns. It either walks the
/// in-memory B+tree directly, without allocating, or wraps a merged scan of all LSM layers. At the newest revision it skips subtrees
/// without live keys, such as the consumed part of a queue, whereas at an older revision it must visit every key.
/// </summary>
internal ref struct LiveKeys
{
    private readonly KeyInterval _interval;
    private readonly long _revision;

    /// <summary>
    /// Versions after this revision are ignored. A later put can add a version to a frozen tree in place, and this scan must not see it.
    /// </summary>
    private readonly long _lastVisible;
    private readonly IEnumerator<KeyVersion?>? _merged;

    // The tree never gets this deep: even with half-full nodes (16 entries), eight levels hold over four billion keys.
    private InlineArray12<Step> _path;
    private int _depth;
    private IndexLeaf _leaf;
    private int _slot;
    private KeyVersion? _found;

    /// <summary>Wraps a merged scan of several LSM layers, in which null stands for a skipped version.</summary>
    public LiveKeys(IEnumerable<KeyVersion?> merged)
    {
        _merged = merged.GetEnumerator();
        _leaf = null!;
    }

    public LiveKeys(KeyIndexRoot root, KeyInterval interval, long revision)
    {
        _interval = interval;
        _revision = revision;
        _lastVisible = root.HidesLaterPuts ? root.Revision : long.MaxValue;
        var node = root.Node;
        while (node is IndexBranch branch)
        {
            var at = branch.Search(interval.Start.Span);
            _path[_depth++] = new Step(branch, at);
            node = branch.Children[at].Node;
        }

        _leaf = (IndexLeaf)node;
        _slot = _leaf.CountSlotsBelow(interval.Start.Span) - 1;
    }

    /// <summary>The version, at the scan's revision, of the key that <see cref="MoveNext"/> found.</summary>
    public readonly KeyVersion Current => _found!;

    /// <summary>The number of newer versions and tombstones skipped while scanning an old revision.</summary>
    public long SkippedVersions { get; private set; }

    private readonly bool IsNewest => _revision == IKeyReader.Newest;

    public readonly LiveKeys GetEnumerator() => this;

    public readonly void Dispose() => _merged?.Dispose();

    public bool MoveNext()
    {
        ReadMeter.Spend();
        if (_merged is null) return MoveInTree();
        while (_merged.MoveNext())
        {
            _found = _merged.Current;
            if (_found is not null) return true;
            Skip();
        }

        return false;
    }

    private bool MoveInTree()
    {
        do
        {
            if (++_slot == _leaf.Count && !NextLeaf())
            {
                _slot = _leaf.Count - 1;
                return false;
            }

            ref readonly var slot = ref _leaf.Slots[_slot];
            if (!IsNewest && IsBeyond(slot.Key))
            {
                return false;
            }

            _found = IsNewest ? slot.Newest.At(_lastVisible) : FindOld(slot.Newest);
        }
        while (_found is not { IsLive: true });

        return !IsBeyond(_leaf.Slots[_slot].Key);
    }

    private KeyVersion? FindOld(KeyVersion? version)
    {
        for (; version is not null && version.ModRevision > _revision; version = version.Older) Skip();
        if (version is { IsLive: false }) Skip();
        return version;
    }

    private void Skip()
    {
        SkippedVersions++;
        ReadMeter.Spend();
    }

    private readonly bool IsBeyond(byte[] key) =>
        _interval.IsSingle ? !key.AsSpan().SequenceEqual(_interval.Start.Span) : _interval.IsBeyond(key);

    /// <summary>Continues the depth-first walk to the next leaf that has a key to visit.</summary>
    private bool NextLeaf()
    {
        while (_depth > 0)
        {
            var step = _path[--_depth];
            var at = step.At + 1;
            if (at == step.Branch.Count) continue;
            _path[_depth++] = step with { At = at };
            var child = step.Branch.Children[at];
            if (IsNewest && child.Counts.Live == 0) continue;
            if (child.Node is IndexLeaf leaf)
            {
                if (!IsNewest) leaf.Prefetch();
                _leaf = leaf;
                _slot = 0;
                return true;
            }

            _path[_depth++] = new Step((IndexBranch)child.Node, At: -1);
        }

        return false;
    }

    /// <summary>A branch on the path to the current leaf, and the last of its children that the walk has reached.</summary>
    private readonly record struct Step(IndexBranch Branch, int At);
}
