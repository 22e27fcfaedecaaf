using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Voting;

// Graceful leaving (called "dispatch") in the broadcast election. The node sends a Goodbye, and resends it until every live peer has
// acknowledged it or a short timeout expires. Only then does it stop, so the message cannot be lost in its own send queue. Unlike a lost
// (silent) node, a node that has left no longer counts toward the majority. One exception protects the master's lease: a follower promises
// to support only its master (_epochOwner) for a while, and is "bound" until then and "free" afterwards. A departed node keeps counting
// until it is free.
internal sealed partial class VotingCore
{
    private const int MaxRemembered = 1024;
    private readonly SortedDictionary<MemberId, DepartedNode> _departed = [];
    private readonly Queue<MemberId> _departedOrder = new();
    private LeavingState? _leaving;

    /// <summary>The nodes that recently said goodbye and have not returned.</summary>
    public IEnumerable<VotingMember> Dispatched =>
        _departed.Values.Where(departure => !departure.HasReturned).Select(departure => departure.Member);

    private void BeginLeaving(VotingStopReason reason, string text)
    {
        if (_leaving is not null) return;
        var isFree = !IsBound;
        Resign(text);
        _leaving = new(
            new(reason, text), _now + _options.GoodbyeTimeout, isFree, [.. _peers.Values.Where(IsReachable).Select(peer => peer.Id)]);
        _epochOwner = MemberId.None;
        UpdateRole(text);
        _isDirty = true;
        ContinueLeaving();
    }

    private bool IsReachable(Peer peer) => GetSilence(peer) < _options.LostAfter && !_departed.ContainsKey(peer.Id);

    private void ContinueLeaving()
    {
        var leaving = _leaving!;
        if (leaving.PendingPeers.Count == 0 || _now >= leaving.Until)
        {
            _effects.Stop = leaving.Stop;
            _isStopped = true;
            return;
        }

        if (_now < leaving.NextAt) return;
        leaving.NextAt = _now + (_options.Heartbeat / 2);
        foreach (var id in leaving.PendingPeers)
            _effects.Messages.Add(new Goodbye(Self.Id, id, AnnouncedClaim.Epoch, leaving.IsFree, _counter));
    }

    private void OnGoodbyeAcknowledged(MemberId from)
    {
        if (_leaving?.PendingPeers.Remove(from) == true) _isDirty = true;
    }

    private void OnGoodbye(Goodbye goodbye)
    {
        _effects.Messages.Add(new GoodbyeAcknowledged(Self.Id, goodbye.From));
        OnGoodbyeAcknowledged(goodbye.From);
        if (!IsPlausible(goodbye.Counter) || _departed.ContainsKey(goodbye.From) || !_peers.TryGetValue(goodbye.From, out var peer)) return;

        // Keep counting the member toward majorities until its promise to follow its master expires. That master's lease may rely on it.
        RecordDeparture(new(peer.Member, _now, goodbye.IsFree || WasFollowingThisMaster(goodbye) ? _now : _now + PromisedTime));
        if (peer.Id == _epochOwner) _isReleased = true;
        _seenCounter = Math.Max(_seenCounter, goodbye.Counter);
        _isDirty = true;
        Report(new MemberDispatched(peer.Member));
    }

    /// <summary>
    /// Whether this node is the master and the departing member was following it, which means that the member's epoch (term) is within this
    /// master's tenure. If so, no other master's lease depends on the member, and it is excluded from majorities immediately. Without this
    /// rule, a master could lose its majority when one of its followers leaves.
    /// </summary>
    private bool WasFollowingThisMaster(Goodbye goodbye) =>
        IsActingNow && goodbye.Epoch.Formation == _epoch.Formation
        && goodbye.Epoch.Counter >= _tenureStart && goodbye.Epoch.Counter <= _epoch.Counter;

    /// <summary>
    /// Records a departed node, and evicts the oldest record if there are too many. An evicted node that returns is logged as new.
    /// </summary>
    private void RecordDeparture(DepartedNode departure)
    {
        _departed.Add(departure.Member.Id, departure);
        _departedOrder.Enqueue(departure.Member.Id);
        if (_departedOrder.Count > MaxRemembered) _departed.Remove(_departedOrder.Dequeue());
    }

    /// <summary>Marks earlier incarnations of a restarted node as returned. Returns whether any of them had said goodbye.</summary>
    private bool ForgetDispatched(VotingMember member)
    {
        var isBack = false;
        foreach (var departure in _departed.Values)
        {
            if (departure.HasReturned || !member.IsRestartOf(departure.Member)) continue;
            departure.HasReturned = isBack = true;
        }

        return isBack;
    }

    /// <summary>A node that has left. <paramref name="FreeAt"/> is when its promise to follow its last master expires.</summary>
    private sealed record DepartedNode(VotingMember Member, TimeSpan At, TimeSpan FreeAt)
    {
        public bool HasReturned { get; set; }
    }

    /// <summary>
    /// This node's departure. <paramref name="IsFree"/> is whether it had no promise to follow a master when it began to leave.
    /// </summary>
    private sealed record LeavingState(VotingStop Stop, TimeSpan Until, bool IsFree, SortedSet<MemberId> PendingPeers)
    {
        public TimeSpan NextAt { get; set; } = Peer.Never;
    }
}
