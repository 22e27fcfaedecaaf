namespace ActorQuorum.Core.Voting;

// Failure detection in the broadcast election. A peer is live while heartbeats get through in both directions, and lost when it goes silent
// without a goodbye. Lost members of the roster (the member list of this node's group, or formation) still count toward the majority. A
// node whose live members do not outnumber the lost ones may be on the minority side of a partition, so it resigns, and then stops or
// waits.
internal sealed partial class VotingCore
{
    /// <summary>The end of the last process pause, or the start of the node. Silence before that time is not counted.</summary>
    private TimeSpan _silenceFloor;
    private Participation _participation;
    private bool _isMajorityAwaited;

    /// <summary>
    /// The live count includes this node. Expected members are in the roster but have not connected to this node yet.
    /// </summary>
    private readonly record struct MemberCounts(int Live, int Lost, int Expected)
    {
        /// <summary>At least as many members are lost as live.</summary>
        public bool IsMinority => Live + Expected <= Lost;
    }

    /// <summary>
    /// Detects a process pause from a long gap between two inputs, and restarts the peers' silence timers, because their messages may
    /// still be unread. The master's lease is not extended.
    /// </summary>
    private void ExtendDeadlinesAfterPause(TimeSpan before)
    {
        if (_now - before > _options.LostAfter / 2) _silenceFloor = _now;
    }

    /// <summary>
    /// Returns the time from which to measure a peer's silence. Only peers that were live before a pause get extra time.
    /// </summary>
    private TimeSpan SilenceStart(Peer peer, TimeSpan at) => peer.IsLive && at < _silenceFloor ? _silenceFloor : at;

    private TimeSpan GetSilence(Peer peer) => _now - SilenceStart(peer, peer.HeardAt);

    /// <summary>
    /// Whether messages get through in both directions: the peer has sent something recently, and has recently acknowledged a heartbeat of
    /// this node. The second check allows two more heartbeat intervals for the round trip.
    /// </summary>
    private bool IsLiveNow(Peer peer)
    {
        if (peer.AcknowledgedAt == Peer.Never || _departed.ContainsKey(peer.Id)) return false;
        return GetSilence(peer) < _options.LostAfter
            && _now - SilenceStart(peer, peer.AcknowledgedAt) < _options.LostAfter + (2 * _options.Heartbeat);
    }

    private void DetectLosses()
    {
        List<Peer>? lost = null;
        foreach (var peer in _peers.Values)
        {
            var isLive = IsLiveNow(peer);
            if (isLive == peer.IsLive) continue;
            peer.IsLive = isLive;
            _contactsHash += isLive ? peer.Id.Value : 0 - peer.Id.Value;
            if (isLive) OnPeerLive(peer);
            else if (!_departed.ContainsKey(peer.Id)) (lost ??= []).Add(peer);
        }

        DropOldIncarnations();
        if (lost is null) return;
        var counts = CountMembers();
        foreach (var peer in lost)
            if (IsCounted(peer)) Report(new MemberLost(peer.Member, GetSilence(peer), counts.Live, counts.Lost));
    }

    private void OnPeerLive(Peer peer)
    {
        var connected = 1 + _peers.Values.Count(other => other.IsLive);
        var isBack = peer.WasLive || ForgetDispatched(peer.Member)
            || _peers.Values.Any(other => other.WasLive && peer.Member.IsRestartOf(other.Member));
        peer.WasLive = true;
        Report(isBack ? new MemberReturned(peer.Member, connected) : new MemberAdded(peer.Member, connected));
        SendContacts(peer);
    }

    /// <summary>
    /// Forgets the previous incarnations of restarted nodes, so that they do not count as lost. Roster members are skipped,
    /// because only the master can remove them.
    /// </summary>
    private void DropOldIncarnations()
    {
        List<MemberId>? dropped = null;
        foreach (var former in _peers.Values)
            if (!former.IsLive && former.WasLive && !_departed.ContainsKey(former.Id) && !_roster.Contains(former.Id)
                && HasRestarted(former))
                (dropped ??= []).Add(former.Id);
        foreach (var id in dropped ?? []) Forget(id);
    }

    private bool HasRestarted(Peer former)
    {
        foreach (var peer in _peers.Values)
            if (peer.IsLive && peer.Member.IsRestartOf(former.Member)) return true;
        return false;
    }

    /// <summary>
    /// Whether a peer counts toward the majority. A roster member counts unless it has moved on to another formation (its entry is
    /// obsolete). Other peers count only if this node has no formation, and the peer has been live and is free to help bootstrap one
    /// (<c>IsUnbound</c>).
    /// </summary>
    private bool IsCounted(Peer peer)
    {
        if (_departed.ContainsKey(peer.Id)) return false;
        if (_roster.Find(peer.Id) is { } entry) return !IsObsolete(entry, peer);
        return !HasFormation && peer.WasLive && peer.IsUnbound;
    }

    /// <summary>
    /// Counts the nodes that make up the majority. A member that is still being added to the roster counts only while it is live, and a
    /// member that has restarted under a new ID counts as live.
    /// </summary>
    private MemberCounts CountMembers()
    {
        var (live, lost, expected) = (1, 0, 0);
        if (HasFormation)
        {
            foreach (var entry in _roster.Members)
            {
                if (entry.Id == Self.Id || _departed.ContainsKey(entry.Id) || !_peers.TryGetValue(entry.Id, out var peer)) continue;
                if (IsCounted(peer) && (peer.IsLive || HasJoined(entry.Id))) Count(peer);
            }
        }
        else
        {
            foreach (var peer in _peers.Values)
                if (IsCounted(peer)) Count(peer);
        }

        return new(live, lost, expected);

        void Count(Peer peer)
        {
            if (peer.IsLive || HasRestarted(peer)) live++;
            else if (IsExpected(peer)) expected++;
            else lost++;
        }
    }

    /// <summary>Whether the peer has never connected, but is still within its grace period and does not count as lost.</summary>
    private bool IsExpected(Peer peer)
    {
        var since = TimeSpan.Max(peer.ExpectedAt, _silenceFloor);
        return !peer.WasLive && _now - since < TimeSpan.Max(_options.Discovery, _options.LostAfter);
    }

    // Handles being in the minority (no more live members than lost ones), before any votes are counted. Returns true if the node has begun
    // to leave.
    private bool QuitInMinority()
    {
        var counts = CountMembers();
        if (!counts.IsMinority)
        {
            _isMajorityAwaited = false;
            UpdateParticipation();
            return false;
        }

        var cause = $"more nodes are lost than connected: {counts.Live} live, including itself, and {counts.Lost} lost. "
            + "A majority needs more live nodes than lost ones.";
        Resign(cause);
        if (_options.OnMinority == OnMinority.Stop)
        {
            BeginLeaving(VotingStopReason.MoreLostThanLive, $"It is dispatching because {cause}");
            return true;
        }

        if (!_isMajorityAwaited) Report(new MajorityAwaited(cause));
        _isMajorityAwaited = true;
        UpdateParticipation();
        return false;
    }

    /// <summary>
    /// Decides whether this node offers to help bootstrap a new formation (<c>Waiting</c>). It does so if it is not a master or a candidate
    /// with a pending claim, has not promised to follow a master (<see cref="IsBound"/>), and its formation either never had a master or
    /// can no longer reach a majority. It remains a member of the old formation until it accepts the new formation's epoch (its term).
    /// </summary>
    private void UpdateParticipation()
    {
        if (_participation == Participation.Abstaining && _now < _abstainUntil) return;
        var isOpen = HasFormation && _isEpochDurable && !IsActingNow && !IsBound && _claimState != ClaimState.Claiming
            && !(_formationHadMaster && _roster.IsMajority(MayStillRespond, IsExcluded));
        if (isOpen && _participation != Participation.Waiting) _openSince = _sequence + 1;
        _participation = isOpen ? Participation.Waiting : Participation.Ordinary;
    }

    /// <summary>Whether a member counts toward the majority, and is live or still within its grace period.</summary>
    private bool MayStillRespond(MemberId id) =>
        id == Self.Id || (_peers.TryGetValue(id, out var peer) && IsCounted(peer) && (peer.IsLive || IsExpected(peer)));
}
