using ActorQuorum.Core.Raft.Members;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Cluster.Invariants.Clients;

/// <summary>
/// Simulator invariant: a lease keep-alive is acknowledged only after some node has received messages from a majority that were sent after
/// the keep-alive.
/// </summary>
/// <remarks>
/// A new leader restarts the TTL of every lease, which honours an acknowledged keep-alive only if that leader was elected after the
/// keep-alive was sent. Contact with a majority proves that no newer leader existed yet. The check observes the network, because a
/// keep-alive that bypasses the Raft core is invisible to the other invariants.
/// </remarks>
internal sealed class RenewalsReachAMajority(IReadOnlyList<SimulatedNode> nodes, Simulation simulation) : ClusterInvariant
{
    private readonly Dictionary<(MemberId From, MemberId To), TimeSpan> _lastDeliveredSendTime = [];

    public void OnDelivered((MemberId From, MemberId To) link, TimeSpan sentAt)
    {
        if (sentAt > _lastDeliveredSendTime.GetValueOrDefault(link)) _lastDeliveredSendTime[link] = sentAt;
    }

    /// <summary>Call this when a keep-alive is sent to a node. Returns the check to run when the keep-alive is acknowledged.</summary>
    public Action Expect(SimulatedNode receiver)
    {
        var sentAt = simulation.Now;
        var before = ListMemberships();
        return () => Require(
            before.Concat(ListMemberships()).Any(members => nodes.Any(leader => HasHeardFromMajority(leader.Id, members))),
            $"{receiver.Name} acknowledges a renewal from {sentAt.TotalSeconds:F3} s, but no node has heard from a majority since");

        bool HasHeardFromMajority(MemberId leader, Membership members) =>
            HasDeliveredSince(leader, receiver.Id) && Majority.IsReached(members, id => HasDeliveredSince(id, leader));

        bool HasDeliveredSince(MemberId from, MemberId to) => from == to || _lastDeliveredSendTime.GetValueOrDefault((from, to)) >= sentAt;
    }

    private List<Membership> ListMemberships() => [.. nodes.Where(node => node.IsRunning).Select(node => node.Core.Membership)];
}
