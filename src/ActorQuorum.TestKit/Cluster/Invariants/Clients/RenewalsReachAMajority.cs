using ActorQuorum.Core.Raft.Members;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Cluster.Invariants.Clients;

/// <summary>
/// A later leader restarts each lease's time. That covers an acknowledged renewal only if no such leader existed when it was sent. So a
/// majority must have spoken since. This looks at the network, because a renewal that bypasses the core shows in no other check.
/// </summary>
internal sealed class RenewalsReachAMajority(IReadOnlyList<SimulatedNode> nodes, Simulation simulation) : ClusterInvariant
{
    private readonly Dictionary<MemberId, TimeSpan> _spokeAt = [];

    public void OnSent(SimulatedNode node) => _spokeAt[node.Id] = simulation.Now;

    /// <summary>Call this when a renewal is sent to a node. Returns the check for its acknowledgement.</summary>
    public Action Expect(SimulatedNode receiver)
    {
        var sentAt = simulation.Now;
        var before = ListMemberships();
        return () => Require(
            before.Concat(ListMemberships()).Any(members => Majority.IsReached(members, HasSpoken)),
            $"{receiver.Name} acknowledges a renewal from {sentAt.TotalSeconds:F3} s, but no majority has sent a message since");

        bool HasSpoken(MemberId id) => id == receiver.Id || _spokeAt.GetValueOrDefault(id) >= sentAt;
    }

    private List<Membership> ListMemberships() => [.. nodes.Where(node => node.IsRunning).Select(node => node.Core.Membership)];
}
