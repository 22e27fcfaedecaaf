using System.Collections.Immutable;

namespace ActorQuorum.StateMachine.Index;

/// <summary>A lease and the keys that are deleted when it expires or is revoked. The id is never zero, but can be negative.</summary>
internal sealed record Lease(long Id, long TtlSeconds, ImmutableSortedSet<byte[]> Keys)
{
    /// <summary>The time that a new leader gives this lease; zero for the full time to live.</summary>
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

    private static readonly ImmutableSortedSet<byte[]> s_noKeys = ImmutableSortedSet.Create<byte[]>(KeyOrder.Instance);
    private readonly ImmutableSortedDictionary<long, Lease> _leases;

    private LeaseTable(ImmutableSortedDictionary<long, Lease> leases) => _leases = leases;

    public static LeaseTable Empty { get; } = new(ImmutableSortedDictionary<long, Lease>.Empty);

    public int Count => _leases.Count;

    public IEnumerable<Lease> All => _leases.Values;

    /// <summary>Creates a table from a snapshot. The keys of each lease must be in ascending order.</summary>
    public static LeaseTable Restored(IEnumerable<(long Id, long TtlSeconds, long Remaining, IEnumerable<byte[]> Keys)> leases) => new(
        leases.ToImmutableSortedDictionary(
            lease => lease.Id,
            lease => new Lease(lease.Id, lease.TtlSeconds, lease.Keys.ToImmutableSortedSet(KeyOrder.Instance))
            {
                RemainingMilliseconds = lease.Remaining,
            }));

    public Lease? Find(long id) => _leases.GetValueOrDefault(id);

    /// <summary>Adds a lease without keys.</summary>
    public LeaseTable With(long id, long ttlSeconds) => new(_leases.Add(id, new(id, ttlSeconds, s_noKeys)));

    public LeaseTable Replace(Lease lease) => new(_leases.SetItem(lease.Id, lease));

    /// <summary>Removes a lease. Its keys must be deleted separately.</summary>
    public LeaseTable Without(long id) => new(_leases.Remove(id));

    /// <summary>Moves a key from one lease to another. Zero stands for no lease, and a lease that was removed is ignored.</summary>
    public LeaseTable Move(byte[] key, long from, long to)
    {
        var leases = _leases;
        if (from != 0 && leases.TryGetValue(from, out var oldLease))
            leases = leases.SetItem(from, oldLease with { Keys = oldLease.Keys.Remove(key) });
        if (to != 0 && leases.TryGetValue(to, out var newLease))
            leases = leases.SetItem(to, newLease with { Keys = newLease.Keys.Add(key) });
        return new(leases);
    }

    private sealed class KeyOrder : IComparer<byte[]>
    {
        public static readonly KeyOrder Instance = new();

        public int Compare(byte[]? x, byte[]? y) => x.AsSpan().SequenceCompareTo(y);
    }
}
