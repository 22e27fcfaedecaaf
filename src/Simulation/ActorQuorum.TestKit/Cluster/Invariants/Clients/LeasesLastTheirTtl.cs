using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.TestKit.Cluster.Invariants.Replication;
using ActorQuorum.TestKit.Invariants;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Cluster.Invariants.Clients;

/// <summary>
/// Simulator invariant: a lease does not expire until its TTL has elapsed since the last successful keep-alive was sent. The check allows
/// for clocks that run fast by up to <see cref="MaxDriftPerMillion"/>.
/// </summary>
internal sealed class LeasesLastTheirTtl(CommittedIsDurable committed, Simulation simulation, CoverageCounts coverage) : ClusterInvariant
{
    public const long MaxDriftPerMillion = 50_000;

    private const long Million = 1_000_000;
    private readonly Dictionary<long, TimeSpan> _validUntil = [];
    private readonly Dictionary<long, TimeSpan> _expiredAt = [];
    private readonly Dictionary<long, TimeSpan> _revokedAt = [];
    private readonly Dictionary<long, TimeSpan> _arrivedAt = [];
    private int _checkedCount = committed.Entries.Count;

    /// <summary>Records a renewal and returns the time until which the client can rely on the lease.</summary>
    public TimeSpan RecordRenewal(long id, TimeSpan sentAt, long ttlSeconds)
    {
        var until = sentAt + (TimeSpan.FromSeconds(ttlSeconds) * Million / (Million + MaxDriftPerMillion));
        if (until > _validUntil.GetValueOrDefault(id)) _validUntil[id] = until;
        if (_expiredAt.TryGetValue(id, out var expiredAt)) Check(id, expiredAt);
        return _validUntil[id];
    }

    /// <summary>Records the time at which an application's keep-alive reached a node. Other requests are ignored.</summary>
    public void RecordArrival(ReadOnlyMemory<byte> query)
    {
        if (Command.TryDecode(query, out var kind, out var request) && kind == CommandKind.LeaseKeepAlive
            && LeaseFields.Read(request, out var lease) is null)
            _arrivedAt[lease.Id] = simulation.Now;
    }

    /// <summary>
    /// Whether the lease could expire within <paramref name="time"/> if no further keep-alive arrived. Returns false before the first
    /// keep-alive.
    /// </summary>
    public bool CanExpireWithin(long id, TimeSpan timeToLive, TimeSpan time) =>
        _arrivedAt.TryGetValue(id, out var arrivedAt) && simulation.Now + time > arrivedAt + timeToLive;

    /// <summary>
    /// Checks that every successful keep-alive was sent before the lease's revocation was committed. <paramref name="renewedAt"/> is when
    /// the last successful keep-alive was sent.
    /// </summary>
    public void CheckRevoked(long id, TimeSpan renewedAt)
    {
        if (!_revokedAt.TryGetValue(id, out var revokedAt)) return;
        Require(
            renewedAt <= revokedAt,
            $"lease {id} was revoked at {revokedAt.TotalSeconds:F3} s, but a keep-alive from {renewedAt.TotalSeconds:F3} s succeeded");
    }

    public override void Changed(SimulatedNode node, CoreView before)
    {
        for (; _checkedCount < committed.Entries.Count; _checkedCount++)
        {
            var entry = committed.Entries[_checkedCount].Entry;
            if (entry.Kind != EntryKind.Command || !Command.TryDecode(entry.Payload, out var kind, out var request)) continue;
            if (kind == CommandKind.LeaseRevoke && LeaseFields.Read(request, out var lease) is null) _revokedAt[lease.Id] = simulation.Now;
            if (kind != CommandKind.LeasesExpired || !LeaseRequests.TryReadExpired(request, out var ids)) continue;
            foreach (var id in ids)
            {
                if (!_expiredAt.TryAdd(id, simulation.Now)) continue;
                coverage.LeasesExpired++;
                Check(id, simulation.Now);
            }
        }
    }

    private void Check(long id, TimeSpan expiredAt)
    {
        var until = _validUntil.GetValueOrDefault(id);
        Require(
            expiredAt >= until,
            $"lease {id} expired at {expiredAt.TotalSeconds:F3} s, but a client can rely on it until {until.TotalSeconds:F3} s");
    }
}
