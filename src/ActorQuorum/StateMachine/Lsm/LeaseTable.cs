using System.Collections.Immutable;
using ActorQuorum.Core;
using ActorQuorum.Platform;
using KeysByLease = System.Collections.Immutable.ImmutableSortedDictionary<long, System.Collections.Immutable.ImmutableSortedSet<byte[]>>;

namespace ActorQuorum.StateMachine.Lsm;

/// <summary>A lease. Its keys are deleted when it expires or is revoked. The id is never zero, but can be negative.</summary>
internal sealed record Lease(long Id, long TtlSeconds, int KeyCount)
{
    /// <summary>The remaining time that a new leader gives this lease; zero for the full TTL.</summary>
    public long RemainingMilliseconds { get; init; }

    public long TtlMilliseconds => TtlSeconds * TimeSpan.MillisecondsPerSecond;
}

/// <summary>
/// The leases of a store. The table is immutable, so views, snapshots and transaction rollbacks only need to keep a reference.
/// Deadlines are not part of the replicated state: the leader's <c>LeaseClock</c> tracks them.
/// </summary>
internal sealed class LeaseTable
{
    /// <summary>The minimum time to live, as in etcd with default settings. Smaller values are raised to it.</summary>
    public const long MinTtlSeconds = 2;

    /// <summary>The maximum time to live, as in etcd.</summary>
    public const long MaxTtlSeconds = 9_000_000_000;

    private static readonly ImmutableSortedSet<byte[]> s_noKeys = ImmutableSortedSet.Create<byte[]>(ByteOrder.Instance);
    private readonly ImmutableSortedDictionary<long, Lease> _leases;

    /// <summary>
    /// For each lease, the keys that were attached in the current memtable ("recent" keys). The older LSM layers list the other keys.
    /// </summary>
    private readonly KeysByLease _recent;

    private LeaseTable(ImmutableSortedDictionary<long, Lease> leases, KeysByLease recent)
    {
        _leases = leases;
        _recent = recent;
    }

    public static LeaseTable Empty { get; } = new(ImmutableSortedDictionary<long, Lease>.Empty, KeysByLease.Empty);

    public int Count => _leases.Count;

    public IEnumerable<Lease> All => _leases.Values;

    /// <summary>Creates a table from a snapshot.</summary>
    public static LeaseTable Restored(IEnumerable<Lease> leases, Dictionary<long, List<byte[]>> recentKeys) => new(
        leases.ToImmutableSortedDictionary(lease => lease.Id, lease => lease),
        recentKeys.ToImmutableSortedDictionary(lease => lease.Key, lease => lease.Value.ToImmutableSortedSet<byte[]>(ByteOrder.Instance)));

    /// <summary>Lists the recent keys of a lease, from a key on.</summary>
    public IEnumerable<byte[]> ListRecent(long id, byte[] from)
    {
        var keys = _recent.GetValueOrDefault(id, s_noKeys);
        var at = keys.IndexOf(from);
        var first = at < 0 ? ~at : at;

        // The indexer descends the tree for each key, but the enumerator can begin only at the first key.
        return first == 0 ? keys : Enumerable.Range(first, keys.Count - first).Select(next => keys[next]);
    }

    /// <summary>Whether all keys of a lease are in the memtable, so that older layers need not be searched.</summary>
    public bool HasOnlyRecent(Lease lease) => _recent.GetValueOrDefault(lease.Id, s_noKeys).Count == lease.KeyCount;

    /// <summary>Lowers the key counts of leases by the number of keys that a range delete has removed from the older layers.</summary>
    public LeaseTable WithoutKeys(IReadOnlyDictionary<long, int> keysByLease)
    {
        var leases = _leases.ToBuilder();
        foreach (var (id, count) in keysByLease)
        {
            Invariant.Check(Find(id)?.KeyCount >= count, $"a delete takes {count} keys from lease {id}, which has fewer");
            leases[id] = leases[id] with { KeyCount = leases[id].KeyCount - count };
        }

        return new(leases.ToImmutable(), _recent);
    }

    public LeaseTable WithoutRecentKeys() => new(_leases, KeysByLease.Empty);

    public Lease? Find(long id) => _leases.GetValueOrDefault(id);

    /// <summary>Adds a lease without keys.</summary>
    public LeaseTable With(long id, long ttlSeconds) => new(_leases.Add(id, new(id, ttlSeconds, 0)), _recent);

    public LeaseTable Replace(Lease lease) => new(_leases.SetItem(lease.Id, lease), _recent);

    /// <summary>Removes a lease. Its keys must be deleted separately.</summary>
    public LeaseTable Without(long id) => new(_leases.Remove(id), _recent.Remove(id));

    /// <summary>Moves a key from one lease to another. Zero stands for no lease, and a lease that was removed is ignored.</summary>
    public LeaseTable Move(byte[] key, long from, long to) => Attach(key, from, isAdded: false).Attach(key, to, isAdded: true);

    private LeaseTable Attach(byte[] key, long id, bool isAdded)
    {
        if (id == 0 || Find(id) is not { } lease) return this;
        Invariant.Check(isAdded || lease.KeyCount > 0, $"a key was detached from lease {id}, which counts no keys");
        var keys = _recent.GetValueOrDefault(id, s_noKeys);
        return new(
            _leases.SetItem(id, lease with { KeyCount = lease.KeyCount + (isAdded ? 1 : -1) }),
            _recent.SetItem(id, isAdded ? keys.Add(key) : keys.Remove(key)));
    }
}
