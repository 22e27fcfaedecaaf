using System.Diagnostics.CodeAnalysis;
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
/// Finds the watches that match a key. Watches on the same interval share a group. Single-key and prefix watches are found by hash
/// lookup, so the cost does not grow with the number of watches. Watches on any other range are scanned linearly.
/// </summary>
internal sealed class WatchGroups
{
    private readonly Dictionary<KeyInterval, WatchGroup> _byKey = new(IntervalEquality.Instance);
    private readonly Dictionary<KeyInterval, WatchGroup> _byPrefix = new(IntervalEquality.Instance);
    private readonly Dictionary<KeyInterval, WatchGroup> _byRange = new(IntervalEquality.Instance);

    private readonly SortedList<int, int> _prefixLengths = [];

    public IEnumerable<WatchGroup> All => _byKey.Values.Concat(_byPrefix.Values).Concat(_byRange.Values);

    public void Add(Watch watch)
    {
        var keys = watch.Options.Keys;
        var groups = GetGroups(keys, out var lookupKey);
        if (!groups.TryGetValue(lookupKey, out var group))
        {
            groups.Add(lookupKey, group = new(keys));
            if (groups == _byPrefix) _prefixLengths[lookupKey.Start.Length] = _prefixLengths.GetValueOrDefault(lookupKey.Start.Length) + 1;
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
        var groups = GetGroups(group.Keys, out var lookupKey);
        groups.Remove(lookupKey);
        if (groups == _byPrefix && --_prefixLengths[lookupKey.Start.Length] == 0) _prefixLengths.Remove(lookupKey.Start.Length);
    }

    /// <summary>Collects the groups that contain the key and have waiting watches.</summary>
    public void Find(byte[] key, List<WatchGroup> found)
    {
        if (_byKey.Count > 0 && _byKey.TryGetValue(new(key, default), out var exact) && exact.WaitingCount > 0) found.Add(exact);
        for (var i = 0; i < _prefixLengths.Count && _prefixLengths.GetKeyAtIndex(i) is var length && length <= key.Length; i++)
            if (_byPrefix.TryGetValue(new(key.AsMemory(0, length), default), out var group) && group.WaitingCount > 0) found.Add(group);
        foreach (var (_, group) in _byRange)
            if (group.WaitingCount > 0 && group.Keys.Contains(key)) found.Add(group);
    }

    /// <summary>Returns the dictionary and the lookup key for an interval. A prefix is stored without its range end.</summary>
    private Dictionary<KeyInterval, WatchGroup> GetGroups(KeyInterval keys, out KeyInterval lookupKey)
    {
        lookupKey = keys.IsPrefix ? new(keys.Start, default) : keys;
        return keys.IsSingle ? _byKey : lookupKey.IsSingle ? _byPrefix : _byRange;
    }
}

/// <summary>Compares the bytes of intervals.</summary>
internal sealed class IntervalEquality : IEqualityComparer<KeyInterval>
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
