using ActorQuorum.Chaos.Histories;
using Akka.Actor;
using Akka.Cluster;

namespace ActorQuorum.Chaos.Member;

/// <summary>Records this member's view of the cluster after each change, and once a second.</summary>
internal sealed class ViewRecorder(Journal journal) : UntypedActor, IWithTimers
{
    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly Dictionary<UniqueAddress, MemberStatus> _members = [];
    private readonly HashSet<UniqueAddress> _unreachable = [];
    private MemberStatus? _status;

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        _cluster.Subscribe(
            Self, ClusterEvent.InitialStateAsEvents, typeof(ClusterEvent.IMemberEvent), typeof(ClusterEvent.IReachabilityEvent));
        Timers.StartPeriodicTimer("tick", "tick", TimeSpan.FromSeconds(1));
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ClusterEvent.IMemberEvent { Member: var member }:
                if (member.UniqueAddress == _cluster.SelfUniqueAddress) _status = member.Status;
                if (member.Status == MemberStatus.Removed) _members.Remove(member.UniqueAddress);
                else _members[member.UniqueAddress] = member.Status;
                break;
            case ClusterEvent.UnreachableMember { Member: var member }:
                _unreachable.Add(member.UniqueAddress);
                break;
            case ClusterEvent.ReachableMember { Member: var member }:
                _unreachable.Remove(member.UniqueAddress);
                break;
        }

        // Akka reports all members as removed when the cluster extension stops, sometimes before this member's own removal.
        var status = _cluster.IsTerminated ? MemberStatus.Removed : _status;
        journal.Write(new View(
            GetId(_cluster.SelfUniqueAddress),
            status,
            _members.ToDictionary(member => GetId(member.Key), member => member.Value),
            _members.Keys.Count(_unreachable.Contains)));
    }

    private static string GetId(UniqueAddress member) => $"{member.Address.Host}#{member.Uid}";
}
