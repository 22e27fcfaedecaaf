using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Voting;

// The second phase of the broadcast election. The vote only picks a candidate; epochs guarantee a single master, like terms in Raft §5.2.
// (1) The winner of the vote claims the next epoch, and sends it with its roster (the member list) in a RosterUpdate. (2) A peer accepts
// and stores the epoch, unless it has promised to follow another master or has a newer roster. (3) The claimant becomes the acting master
// once a majority has accepted the epoch, and abandons the claim after a timeout or a higher epoch. The first claim among a group of nodes
// also creates their formation, which is the group's identity. A beat is a heartbeat, and a stamp is a roster's version.
internal sealed partial class VotingCore
{
    private TimeSpan _claimedAt;

    /// <summary>
    /// The epoch counter with which this node began its latest tenure. A master can raise its counter without a new election, which does
    /// not change this value.
    /// </summary>
    private long _tenureStart;

    /// <summary>
    /// Claims the next epoch. If this node has no formation that can elect a master, the claim also creates a new formation and its first
    /// roster (<c>electors</c>, which is otherwise null).
    /// </summary>
    private void Claim()
    {
        var counter = NextCounter;
        if (counter >= MaxCounter) return;
        var electors = VotesInFormation ? null : CreateInitialRoster(counter);
        var formation = electors is null
            ? _epoch.Formation
            : new FormationId(Self.BirthMs + (long)(_now - _startedAt).TotalMilliseconds, _random.Next());
        Accept(new(formation, counter), Self.Id, ClaimState.Claiming);
        if (electors is not null) _roster = electors;
        _participation = Participation.Ordinary;
        _claimedAt = _now;
        _tenureStart = counter;
        foreach (var peer in _peers.Values) peer.FollowedAt = Peer.Never;
    }

    /// <summary>
    /// Creates the roster of a new formation. It includes nodes that have gone silent (unless they have restarted under a new ID), so the
    /// first master needs a majority of all nodes that it has ever been connected to.
    /// </summary>
    private Roster CreateInitialRoster(long counter)
    {
        var others = _peers.Values.Where(peer => IsElector(peer) && (peer.IsLive || !HasRestarted(peer)))
            .Select(peer => new RosterEntry(peer.Member, peer.LastSequence));
        return new(new(counter, 1), [.. others.Append(new(Self, _sequence)).OrderBy(entry => entry.Id)], []);
    }

    /// <summary>Becomes master if a majority has accepted the claim, or abandons the claim if it is outdated.</summary>
    private void PursueClaim()
    {
        if (!_isEpochDurable) return;
        if (IsAcceptedByMajority())
        {
            RenewLease();
            if (_now < _actingUntil) BecomeMaster();
        }

        if (_claimState == ClaimState.Claiming && (_seenCounter > _epoch.Counter || _now - _claimedAt > 2 * _options.LostAfter))
            AbandonClaim();
    }

    private void AbandonClaim()
    {
        _claimState = ClaimState.Resigned;
        _isUrgent = _isDirty = true;
        _settledSince = _now;
    }

    /// <summary>Whether a majority, including this node, has durably accepted the epoch.</summary>
    private bool IsAcceptedByMajority() =>
        _roster.IsMajority(
            id => id == Self.Id
                || (_peers.GetValueOrDefault(id)?.Last is { } last && last.Epoch == _epoch && last.Master == Self.Id),
            IsExcluded);

    /// <summary>
    /// Whether the beat's sender follows this node. A follower accepts no other master as long as it keeps hearing from this node.
    /// </summary>
    private bool IsFollower(Beat beat) =>
        _epochOwner == Self.Id && beat.Master == Self.Id && beat.Epoch.Formation == _epoch.Formation && beat.Epoch.Counter >= _tenureStart;

    private void OnRosterUpdate(Peer peer, RosterUpdate update)
    {
        if (!IsPlausible(update.Epoch.Counter) || !TryRecordMessage(peer, update.Sequence, update.SentAt)) return;
        _seenCounter = Math.Max(_seenCounter, update.Epoch.Counter);
        _isDirty = true;

        // Record the sender's new roster version without waiting for its next beat. Otherwise its roster would look stale, this node would
        // vote for another candidate, and a master that changes the roster often would be made to resign.
        if (peer.Last is { } last && last.Epoch.Formation == update.Epoch.Formation && update.Roster.Stamp.CompareTo(last.Stamp) > 0)
            peer.Last = last with { Stamp = update.Roster.Stamp };
        if (IsActingNow) return;
        if (update.Roster.Members.Length > _options.MaxMembers)
        {
            ReportFull(Self);
            return;
        }

        // _epochOwner is the node whose epoch this node has accepted, and IsBound means that the promise to follow it still holds. The
        // cases are: (1) this node's own master sent a roster; (2) a master has removed this node; (3) a rival won the epoch that this node
        // accepted; (4) the sender has a higher epoch. While the promise holds, only the owner's updates count.
        if (peer.Id == _epochOwner && update.Epoch == _epoch) OnOwnMasterRoster(update);
        else if (IsRemovedBy(update) && (!IsBound || peer.Id == _epochOwner)) LeaveFormation();
        else if (update.Epoch == _epoch && update.ClaimState == ClaimState.Acting && !IsBound) FollowWinner(peer, update);
        else if (update.Epoch.Counter > _counter && (!IsBound || peer.Id == _epochOwner)) ConsiderEpoch(peer, update);
        SendBeat(peer);
    }

    private void OnOwnMasterRoster(RosterUpdate update)
    {
        OnMasterMessage(update.Epoch, update.ClaimState);
        if (update.Roster.Stamp.CompareTo(_roster.Stamp) <= 0) return;
        if (update.Roster.Contains(Self.Id)) AdoptRoster(update.Roster);
        else LeaveFormation();
    }

    /// <summary>
    /// Whether an acting master has removed this node from the roster, because the node seemed to have left or another process took its
    /// name. The removal is valid even if this node has claimed a higher epoch.
    /// </summary>
    private bool IsRemovedBy(RosterUpdate update) =>
        update.ClaimState == ClaimState.Acting && update.Epoch.Formation == _epoch.Formation
        && update.Roster.Stamp.CompareTo(_roster.Stamp) > 0
        && !update.Roster.Contains(Self.Id);

    /// <summary>Switches to the winner if two nodes claimed the same epoch and this node accepted the losing claim (Raft §5.2).</summary>
    private void FollowWinner(Peer peer, RosterUpdate update)
    {
        _epochOwner = peer.Id;
        _claimState = ClaimState.None;
        _isReleased = false;
        OnOwnMasterRoster(update);
    }

    /// <summary>Decides whether to accept a peer's higher epoch. Call only if this node is not following a different master.</summary>
    private void ConsiderEpoch(Peer peer, RosterUpdate update)
    {
        var isActing = update.ClaimState == ClaimState.Acting;
        var isOurs = update.Epoch.Formation == _epoch.Formation;
        var entry = update.Roster.Find(Self.Id);
        if (entry is null) return;

        // In this node's own formation, reject a claimant with an older roster, but always accept an acting master. For another formation,
        // CanSwitchFormation checks that this node has asked to join it or is free to.
        if (isOurs ? !isActing && update.Roster.Stamp.CompareTo(_roster.Stamp) < 0 : !CanSwitchFormation(update, entry, isActing)) return;
        var from = _epoch.Formation;
        if (!isOurs) _roster = Roster.Empty;
        Accept(update.Epoch, peer.Id, ClaimState.None);
        if (isActing) _formationHadMaster = true;
        if (!isOurs || isActing || update.Roster.Stamp.CompareTo(_roster.Stamp) > 0) AdoptRoster(update.Roster);
        if (isOurs) return;
        _participation = Participation.Ordinary;
        if (isActing) Report(new FormationJoined(from, update.Epoch.Formation, peer.Member));
    }

    /// <summary>
    /// Replaces this node's roster and connects to its members. A new member gets a grace period in which to connect before it counts as
    /// lost.
    /// </summary>
    private void AdoptRoster(Roster roster)
    {
        foreach (var entry in roster.Members)
        {
            if (entry.Id == Self.Id || _departed.ContainsKey(entry.Id)) continue;
            var peer = _peers.GetValueOrDefault(entry.Id) ?? AddMember(entry.Member, roster);
            var former = _roster.Find(entry.Id);
            if (former is null) peer.ExpectedAt = _now;
            if (former?.Since != entry.Since) peer.RosteredAt = _now;
        }

        if (!roster.IsChanging && (_roster.IsChanging || _roster.Members.Length != roster.Members.Length))
            Report(new RosterSettled(roster.Members.Length));
        _roster = roster;
        _isDirty = true;
    }
}
