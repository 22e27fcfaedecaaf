using Akka.Actor;
using Akka.Cluster;

namespace ActorQuorum.AkkaHosting.Membership;

/// <summary>
/// An actor that subscribes to Akka.Cluster events and reports removed members to <see cref="ClusterMembership"/>, which records them in
/// the store. It covers members that an operator downed as well as those that the split-brain resolver downed.
/// </summary>
internal sealed class RemovalListener(ClusterMembership membership) : UntypedActor
{
    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly HashSet<UniqueAddress> _unreachable = [];

    protected override void PreStart() => _cluster.Subscribe(
        Self, ClusterEvent.InitialStateAsEvents, typeof(ClusterEvent.IMemberEvent), typeof(ClusterEvent.IReachabilityEvent));

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ClusterEvent.IMemberEvent { Member: { Status: MemberStatus.Down or MemberStatus.Removed } member }
                when member.UniqueAddress == _cluster.SelfUniqueAddress:
                membership.MarkRemoved();
                break;
            case ClusterEvent.UnreachableMember { Member: var member }:
                _unreachable.Add(member.UniqueAddress);
                break;
            case ClusterEvent.ReachableMember { Member: var member }:
                _unreachable.Remove(member.UniqueAddress);
                break;
            case ClusterEvent.MemberRemoved { Member: var member, PreviousStatus: var status }:
                // Record a member that was downed, or that was unreachable while it left. A member that left gracefully while it was
                // reachable already knows about its removal.
                var wasUnreachable = _unreachable.Remove(member.UniqueAddress);
                if (status == MemberStatus.Down || (status == MemberStatus.Exiting && wasUnreachable))
                    membership.RecordLater(member.UniqueAddress);
                break;
        }
    }
}
