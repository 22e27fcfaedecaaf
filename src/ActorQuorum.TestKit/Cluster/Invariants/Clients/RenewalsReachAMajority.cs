using ActorQuorum.Core.Raft.Members;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Cluster.Invariants.Clients;

/// <summary>
/// A later leader restarts each lease's time. That covers an acknowledged renewal only if no such leader existed when it was sent. So one
/// node must have heard from a majority since. This looks at the network, because a renewal that bypasses the core shows in no other check.
/// </summary>
internal sealed class RenewalsReachAMajority(IReadOnlyList<SimulatedNode> nodes, Simulation simulation) : ClusterInvariant
{
    private readonly Dictionary<(MemberId From, MemberId To), TimeSpan> _spokeAt = [];

    public void OnDelivered((MemberId From, MemberId To) link, TimeSpan sentAt)
    {
        if (sentAt > _spokeAt.GetValueOrDefault(link)) _spokeAt[link] = sentAt;
    }

    /// <summary>Call this when a renewal is sent to a node. Returns the check for its acknowledgement.</summary>
    public Action Expect(SimulatedNode receiver)
    {
        var sentAt = simulation.Now;
        var before = ListMemberships();
        return () => Require(
            before.Concat(ListMemberships()).Any(members => nodes.Any(leader => HasHeardMajority(leader.Id, members))),
            $"{receiver.Name} acknowledges a renewal from {sentAt.TotalSeconds:F3} s, but no node has heard from a majority since");

        bool HasHeardMajority(MemberId leader, Membership members) =>
            HasSpoken(leader, receiver.Id) && Majority.IsReached(members, id => HasSpoken(id, leader));

        bool HasSpoken(MemberId from, MemberId to) => from == to || _spokeAt.GetValueOrDefault((from, to)) >= sentAt;
    }

    private List<Membership> ListMemberships() => [.. nodes.Where(node => node.IsRunning).Select(node => node.Core.Membership)];
}
