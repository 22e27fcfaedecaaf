using ActorQuorum.Commands;

namespace ActorQuorum.StateMachine.Watches;

/// <summary>The watches on one key or range, which the <see cref="WatchHub"/> matches against a change together.</summary>
internal sealed class WatchGroup(KeyInterval keys)
{
    public KeyInterval Keys { get; } = keys;

    public List<Watch> Watches { get; } = [];

    public int WaitingCount { get; set; }
}

/// <summary>
/// Finds the watches that match a key. Watches on the same interval share a group. The group of a single key is found by hash lookup, and
/// those of ranges and prefixes in an interval tree, so a change never visits the watches of other keys.
/// </summary>
internal sealed class WatchGroups
{
    private readonly Dictionary<KeyInterval, WatchGroup> _groups = [];
    private readonly IntervalTree<WatchGroup> _ranges = new();

    public IEnumerable<WatchGroup> All => _groups.Values;

    public void Add(Watch watch)
    {
        var keys = watch.Options.Keys;
        if (!_groups.TryGetValue(keys, out var group))
        {
            group = new(keys);
            _groups.Add(keys, group);
            if (!keys.IsSingle) _ranges.Add(keys, group);
        }

        (watch.Group, watch.IndexInGroup) = (group, group.Watches.Count);
        group.Watches.Add(watch);
    }

    public void Remove(Watch watch)
    {
        var group = watch.Group!;
        var last = group.Watches[^1];
        (group.Watches[watch.IndexInGroup], last.IndexInGroup) = (last, watch.IndexInGroup);
        group.Watches.RemoveAt(group.Watches.Count - 1);
        watch.Group = null;
        if (group.Watches.Count > 0) return;
        _groups.Remove(group.Keys);
        if (!group.Keys.IsSingle) _ranges.Remove(group.Keys);
    }

    /// <summary>Fills an empty list with the groups that contain the key and have waiting watches.</summary>
    public void Find(byte[] key, List<WatchGroup> found)
    {
        if (_groups.TryGetValue(new(key, default), out var exact)) found.Add(exact);
        _ranges.Find(key, found);
        found.RemoveAll(static group => group.WaitingCount == 0);
    }
}
