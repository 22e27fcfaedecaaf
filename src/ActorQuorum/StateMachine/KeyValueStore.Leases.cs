using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.StateMachine;

/// <content>Commands that grant and remove leases.</content>
internal sealed partial class KeyValueStore
{
    /// <summary>
    /// The maximum number of keys that one expiry command deletes. Leases that would exceed the limit are postponed, so that other
    /// requests are not delayed. The first lease is always removed, however many keys it has.
    /// </summary>
    private const int KeysPerExpiry = 2000;

    private readonly List<LeaseChange> _leaseChanges = [];
    private bool _areLeasesReplaced;

    /// <summary>The number of lease changes that belong to commands before the current one.</summary>
    private int _earlierLeaseChanges;

    public LeaseChanges? TakeLeaseChanges()
    {
        // Report exactly the changes that readers can see.
        var (count, leases) = IsUnfinished ? (_earlierLeaseChanges, _view!.Index.Leases) : (_leaseChanges.Count, _index.Leases);
        if (count == 0 && !_areLeasesReplaced) return null;
        LeaseChanges changes = _areLeasesReplaced
            ? new(true, [.. leases.All.Select(lease => LeaseChange.Of(LeaseChangeKind.Granted, lease))])
            : new(false, [.. _leaseChanges.Take(count)]);
        _leaseChanges.RemoveRange(0, count);
        (_earlierLeaseChanges, _areLeasesReplaced) = (0, false);
        return changes;
    }

    private CommandResult Grant(ReadOnlyMemory<byte> request)
    {
        if (LeaseFields.Read(request, out var fields) is { } refusal) return refusal.At(_revision);
        var (id, ttl) = (fields.GrantedId, Math.Max(fields.GrantedTtlSeconds, LeaseTable.MinTtlSeconds));

        // The same order of checks as in etcd.
        if (id == 0) return Refusal.NoSuchLease.At(_revision);
        if (ttl > LeaseTable.MaxTtlSeconds) return Refusal.LeaseTooLong.At(_revision);
        if (_index.Leases.Find(id) is not null) return Refusal.LeaseExists.At(_revision);
        _index.Leases = _index.Leases.With(id, ttl);
        _leaseChanges.Add(new(LeaseChangeKind.Granted, id, ttl));
        _view = null;
        return Answer(LeaseAnswers.Encode(id, ttl));
    }

    private CommandResult? Revoke(ReadOnlyMemory<byte> request)
    {
        if (LeaseFields.Read(request, out var fields) is { } refusal) return refusal.At(_revision);
        if (_index.Leases.Find(fields.Id) is not { } lease) return Refusal.NoSuchLease.At(_revision);
        _leaseChanges.Add(new(LeaseChangeKind.Removed, lease.Id, lease.TtlSeconds));
        return DeleteLeases([lease]);
    }

    private CommandResult RecordLeaseTimes(ReadOnlyMemory<byte> request)
    {
        if (!LeaseRequests.TryReadTimes(request, out var times)) return Refusal.MalformedMessage.At(_revision);
        foreach (var (id, remainingMilliseconds) in times)
            if (_index.Leases.Find(id) is { } lease)
                RecordLeaseTime(lease, Math.Min(remainingMilliseconds, lease.TtlMilliseconds));
        _view = null;
        return Answer(ReadOnlyMemory<byte>.Empty);
    }

    private void RecordLeaseTime(Lease lease, long remainingMilliseconds)
    {
        var recorded = lease with { RemainingMilliseconds = remainingMilliseconds };
        _index.Leases = _index.Leases.Replace(recorded);
        _leaseChanges.Add(LeaseChange.Of(LeaseChangeKind.TimeRecorded, recorded));
    }

    /// <summary>Removes expired leases and deletes their keys in a single revision. Leases that no longer exist are ignored.</summary>
    private CommandResult? Expire(ReadOnlyMemory<byte> request)
    {
        if (!LeaseRequests.TryReadExpired(request, out var ids)) return Refusal.MalformedMessage.At(_revision);
        var (remaining, expired, keys) = (_index.Leases, new List<Lease>(), 0);
        foreach (var id in ids)
        {
            if (remaining.Find(id) is not { } lease) continue;
            if (keys > 0 && keys + lease.KeyCount > KeysPerExpiry)
            {
                _leaseChanges.Add(new(LeaseChangeKind.Postponed, id, lease.TtlSeconds));
                continue;
            }

            remaining = remaining.Without(id);
            expired.Add(lease);
            keys += lease.KeyCount;
            _leaseChanges.Add(new(LeaseChangeKind.Removed, id, lease.TtlSeconds));
        }

        return DeleteLeases(expired);
    }
}
