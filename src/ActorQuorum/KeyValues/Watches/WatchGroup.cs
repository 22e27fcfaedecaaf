using System.Diagnostics.CodeAnalysis;

namespace ActorQuorum.KeyValues.Watches;

internal sealed class WatchGroup(KeyInterval keys)
{
    public KeyInterval Keys { get; } = keys;

    public List<Watch> Watches { get; } = [];

    public int Waiting { get; set; }
}

/// <summary>
/// Finds the watches that match a key. Watches on the same interval share a group. Single keys and prefixes are looked up by hash, so
/// the cost does not grow with their number. Only the remaining ranges are scanned linearly.
/// </summary>
internal sealed class WatchGroups
{
    private readonly Dictionary<KeyInterval, WatchGroup> _ofKeys = new(IntervalEquality.Instance);
    private readonly Dictionary<KeyInterval, WatchGroup> _ofPrefixes = new(IntervalEquality.Instance);
    private readonly Dictionary<KeyInterval, WatchGroup> _ofRanges = new(IntervalEquality.Instance);

    private readonly SortedList<int, int> _prefixLengths = [];

    public IEnumerable<WatchGroup> All => _ofKeys.Values.Concat(_ofPrefixes.Values).Concat(_ofRanges.Values);

    public void Add(Watch watch)
    {
        var keys = watch.Options.Keys;
        var groups = GroupsOf(keys, out var name);
        if (!groups.TryGetValue(name, out var group))
        {
            groups.Add(name, group = new(keys));
            if (groups == _ofPrefixes) _prefixLengths[name.Start.Length] = _prefixLengths.GetValueOrDefault(name.Start.Length) + 1;
        }

        (watch.Group, watch.Place) = (group, group.Watches.Count);
        group.Watches.Add(watch);
    }

    public void Remove(Watch watch)
    {
        var group = watch.Group!;
        var last = group.Watches[^1];
        (group.Watches[watch.Place], last.Place) = (last, watch.Place);
        group.Watches.RemoveAt(group.Watches.Count - 1);
        watch.Group = null;
        if (group.Watches.Count > 0) return;
        var groups = GroupsOf(group.Keys, out var name);
        groups.Remove(name);
        if (groups == _ofPrefixes && --_prefixLengths[name.Start.Length] == 0) _prefixLengths.Remove(name.Start.Length);
    }

    /// <summary>Collects the groups that contain the key and have waiting watches.</summary>
    public void Find(byte[] key, List<WatchGroup> found)
    {
        if (_ofKeys.Count > 0 && _ofKeys.TryGetValue(new(key, default), out var own) && own.Waiting > 0) found.Add(own);
        for (var i = 0; i < _prefixLengths.Count && _prefixLengths.GetKeyAtIndex(i) is var length && length <= key.Length; i++)
            if (_ofPrefixes.TryGetValue(new(key.AsMemory(0, length), default), out var group) && group.Waiting > 0) found.Add(group);
        foreach (var (_, group) in _ofRanges)
            if (group.Waiting > 0 && group.Keys.Contains(key)) found.Add(group);
    }

    /// <summary>Returns the dictionary and the lookup key for an interval. A prefix is stored without its range end.</summary>
    private Dictionary<KeyInterval, WatchGroup> GroupsOf(KeyInterval keys, out KeyInterval name)
    {
        name = keys.IsPrefix ? new(keys.Start, default) : keys;
        return keys.IsSingle ? _ofKeys : name.IsSingle ? _ofPrefixes : _ofRanges;
    }

    private sealed class IntervalEquality : IEqualityComparer<KeyInterval>
    {
        public static readonly IntervalEquality Instance = new();

        public bool Equals(KeyInterval x, KeyInterval y) =>
            x.Start.Span.SequenceEqual(y.Start.Span) && x.RangeEnd.Span.SequenceEqual(y.RangeEnd.Span);

        public int GetHashCode([DisallowNull] KeyInterval keys)
        {
            var hash = default(HashCode);
            hash.AddBytes(keys.Start.Span);
            hash.AddBytes(keys.RangeEnd.Span);
            return hash.ToHashCode();
        }
    }
}
