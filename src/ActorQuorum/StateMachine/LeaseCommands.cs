using ActorQuorum.Core;
using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.StateMachine;

/// <summary>
/// Applies the <see cref="KeyValueStore"/> commands that grant, revoke and expire leases. It also collects the resulting changes for the
/// <see cref="LeaseClock"/>, with which the leader tracks the TTLs.
/// </summary>
internal sealed class LeaseCommands(StoreState state, CurrentCommand current, KeyWrites keys)
{
    /// <summary>
    /// The maximum number of keys that one expiry command deletes. Leases that would exceed the limit are postponed, so that other
    /// requests are not delayed. The first lease is always removed, however many keys it has.
    /// </summary>
    private const int KeysPerExpiry = 2000;

    private readonly List<LeaseChange> _changes = [];
    private bool _wasStateReplaced;

    /// <summary>The number of changes that belong to commands before the current one.</summary>
    private int _earlierChangeCount;

    private LeaseTable Leases => state.Index.Leases;

    public void OnCommandBegins() => _earlierChangeCount = _changes.Count;

    public void OnStateReplaced() => _wasStateReplaced = true;

    /// <summary>
    /// Removes and returns the collected changes of all completed commands, or null if there are none. After a snapshot was installed, the
    /// result lists all leases.
    /// </summary>
    public LeaseChanges? TakeChanges()
    {
        var count = current.IsUnfinished ? _earlierChangeCount : _changes.Count;
        if (count == 0 && !_wasStateReplaced) return null;

        // An unfinished command may already have changed the lease table, so use the table that readers see, which predates that command.
        var visible = current.IsUnfinished ? state.View.Index.Leases : Leases;
        LeaseChanges changes = _wasStateReplaced
            ? new(true, [.. visible.All.Select(lease => LeaseChange.Of(LeaseChangeKind.Granted, lease))])
            : new(false, [.. _changes.Take(count)]);
        _changes.RemoveRange(0, count);
        _earlierChangeCount = 0;
        _wasStateReplaced = false;
        return changes;
    }

    public CommandResult Grant(ReadOnlyMemory<byte> request)
    {
        if (LeaseFields.Read(request, out var fields) is { } rejection) return state.Reject(rejection);
        var id = fields.GrantedId;
        var ttl = Math.Max(fields.GrantedTtlSeconds, LeaseTable.MinTtlSeconds);

        // The same order of checks as in etcd.
        if (id == 0) return state.Reject(Rejection.NoSuchLease);
        if (ttl > LeaseTable.MaxTtlSeconds) return state.Reject(Rejection.LeaseTooLong);
        if (Leases.Find(id) is not null) return state.Reject(Rejection.LeaseExists);
        SetLeases(Leases.With(id, ttl));
        _changes.Add(new(LeaseChangeKind.Granted, id, ttl));
        return state.Succeed(LeaseResponses.Encode(id, ttl));
    }

    public CommandResult? Revoke(ReadOnlyMemory<byte> request)
    {
        if (LeaseFields.Read(request, out var fields) is { } rejection) return state.Reject(rejection);
        if (Leases.Find(fields.Id) is not { } lease) return state.Reject(Rejection.NoSuchLease);
        _changes.Add(new(LeaseChangeKind.Removed, lease.Id, lease.TtlSeconds));
        return Delete([lease]);
    }

    /// <summary>Removes expired leases. Leases that no longer exist are ignored.</summary>
    public CommandResult? Expire(ReadOnlyMemory<byte> request)
    {
        if (!LeaseRequests.TryReadExpired(request, out var ids)) return state.Reject(Rejection.MalformedMessage);
        var remaining = Leases;
        List<Lease> expired = [];
        var keyCount = 0;
        foreach (var id in ids)
        {
            if (remaining.Find(id) is not { } lease) continue;
            if (keyCount > 0 && keyCount + lease.KeyCount > KeysPerExpiry)
            {
                _changes.Add(new(LeaseChangeKind.Postponed, id, lease.TtlSeconds));
                continue;
            }

            remaining = remaining.Without(id);
            expired.Add(lease);
            keyCount += lease.KeyCount;
            _changes.Add(new(LeaseChangeKind.Removed, id, lease.TtlSeconds));
        }

        return Delete(expired);
    }

    /// <summary>
    /// Stores the remaining TTLs that the leader has reported, so that a new leader does not restart them from the full TTL.
    /// </summary>
    public CommandResult RecordRemainingTimes(ReadOnlyMemory<byte> request)
    {
        if (!LeaseRequests.TryReadTimes(request, out var times)) return state.Reject(Rejection.MalformedMessage);
        foreach (var (id, remainingMilliseconds) in times)
            if (Leases.Find(id) is { } lease)
                RecordTime(lease, Math.Min(remainingMilliseconds, lease.TtlMilliseconds));
        return state.Succeed();
    }

    /// <summary>Clears the recorded remaining times, so that every lease gets its full TTL again.</summary>
    public void ClearRemainingTimes()
    {
        foreach (var lease in Leases.All.Where(lease => lease.RemainingMilliseconds > 0)) RecordTime(lease, 0);
    }

    private static IEnumerable<KeyVersion> ListKeys(KeyIndex index, List<Lease> leases)
    {
        var root = index.Freeze();
        return leases.SelectMany(lease => root.GetLeaseKeys(lease));
    }

    private static LeaseTable Remove(LeaseTable table, List<Lease> leases) =>
        leases.Aggregate(table, (rest, lease) => rest.Without(lease.Id));

    /// <summary>
    /// Removes leases, and deletes their keys in a single revision. Returns null if the command continues on another thread.
    /// </summary>
    private CommandResult? Delete(List<Lease> leases)
    {
        var count = leases.Sum(lease => lease.KeyCount);

        // A few cached keys are deleted on this thread. Otherwise fewKeys is null, and another thread deletes them in a fork (a
        // copy-on-write copy) of the index.
        var fewKeys = count == 0
            ? []
            : DiskReads.TryReadFromCache(ListKeys(state.Index, leases), all => KeyWrites.TryListSmallDelete(all, count)!);
        if (fewKeys is not null)
        {
            Invariant.Check(fewKeys.Count == count, $"the removed leases count {count} keys, but {fewKeys.Count} are attached to them");
            SetLeases(Remove(Leases, leases));
            return keys.Delete(fewKeys, response: default);
        }

        return current.WriteOnFork((context, fork) =>
        {
            // TryDeleteRange deletes all keys of a large lease with one range tombstone. It returns false for a small lease, whose keys are
            // then deleted one by one.
            foreach (var lease in leases.Where(lease => !fork.TryDeleteRange(lease, context.Revision + 1)))
                foreach (var key in ListKeys(fork, [lease]))
                    fork.Delete(key, context.Revision + 1);
            foreach (var lease in leases)
                Invariant.Check(fork.Leases.Find(lease.Id)?.KeyCount == 0, $"lease {lease.Id} was removed without all of its keys");
            fork.Leases = Remove(fork.Leases, leases);
            return new(null, HasChanged: true);
        });
    }

    private void RecordTime(Lease lease, long remainingMilliseconds)
    {
        var recorded = lease with { RemainingMilliseconds = remainingMilliseconds };
        SetLeases(Leases.Replace(recorded));
        _changes.Add(LeaseChange.Of(LeaseChangeKind.TimeRecorded, recorded));
    }

    private void SetLeases(LeaseTable leases)
    {
        state.Index.Leases = leases;
        state.MarkChanged();
    }
}
