using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster.Invariants.Clients;

/// <summary>
/// Simulator invariant: a leader may expire a lease, or checkpoint a shorter remaining TTL, only on the basis of time that has elapsed in
/// its current term. Time from an earlier term does not count, because another leader may have renewed the lease since. The rule is checked
/// whether or not such a renewal happened.
/// </summary>
internal sealed class LeaseDecisionsStayInTheirTerm(CoverageCounts coverage) : ClusterInvariant
{
    private readonly Dictionary<int, Leadership> _leaderships = [];

    public override void Handled(SimulatedNode node, TimeSpan now, RaftInput input)
    {
        var core = node.Core;
        if (core.Role != Role.Leader) return;
        if (!_leaderships.TryGetValue(node.Number, out var leadership) || leadership.Term != core.Term)
            _leaderships[node.Number] = leadership = new(core.Term, now);
        // A negative request ID marks a proposal of the node itself, as opposed to a client's.
        if (input is not Propose { RequestId: < 0 } propose || ReadRemainingTtls(propose.Payload) is not { } times) return;
        // The core has appended the proposal only if it is now the last log entry. Otherwise there is nothing to check, but count it if it
        // was dropped for being decided in an earlier term.
        if (core.Log.LastIndex == core.Log.BaseIndex || !node.GetEntry(core.Log.LastIndex).Payload.Equals(propose.Payload))
        {
            if (propose.OnlyInTerm != core.Term) coverage.StaleLeaseDecisions++;
            return;
        }

        foreach (var (id, remainingMs) in times)
        {
            if (node.View.Keys.Leases.Find(id) is not { } lease) continue;

            // A new leader counts down from the last checkpointed TTL, or from the full TTL if there is no checkpoint.
            var initialMs = lease.RemainingMilliseconds > 0 ? lease.RemainingMilliseconds : lease.TtlMilliseconds;
            var elapsed = (now - leadership.Since).TotalMilliseconds;
            Require(
                remainingMs + elapsed >= initialMs,
                $"{node.Name} leaves lease {id} {remainingMs} of {initialMs} ms, but has led term {core.Term} for {elapsed:F0} ms");
        }
    }

    /// <summary>
    /// Returns the remaining TTL that a command assigns to each lease (zero for an expiry), or null if the command does not shorten leases.
    /// </summary>
    private static IEnumerable<LeaseTime>? ReadRemainingTtls(ReadOnlyMemory<byte> payload) =>
        !Command.TryDecode(payload, out var kind, out var request) ? null
        : kind == CommandKind.LeasesExpired && LeaseRequests.TryReadExpired(request, out var ids) ? ids.Select(id => new LeaseTime(id, 0))
        : kind == CommandKind.LeaseTimes && LeaseRequests.TryReadTimes(request, out var times)
            ? times.Where(time => time.RemainingMilliseconds > 0)
            : null;

    private sealed record Leadership(long Term, TimeSpan Since);
}
