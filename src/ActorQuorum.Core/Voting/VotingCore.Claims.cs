using System.Collections.Immutable;
using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Voting;

/// <content>
/// Row QC-12: no node acts as master before its election is complete. The winner of the vote claims the next epoch, and becomes master
/// once a majority has durably accepted that epoch. The vote picks a candidate, and the epoch guarantees a single master (Raft §5.2).
/// </content>
internal sealed partial class VotingCore
{
    private TimeSpan _claimedAt;
    private long _tenure;

    private void Claim()
    {
        var counter = NextCounter;
        if (counter >= MaxCounter) return;
        var electors = VotesInFormation ? null : FoundingRoster(counter);
        var formation = electors is null
            ? _epoch.Formation
            : new FormationId(Self.BirthMs + (long)(_now - _startedAt).TotalMilliseconds, _random.Next());
        Accept(new(formation, counter), Self.Id, ClaimState.Claiming);
        if (electors is not null) _roster = electors;
        _participation = Participation.Ordinary;
        _claimedAt = _now;
        _tenure = counter;
        foreach (var peer in _peers.Values) peer.FollowedAt = Peer.Never;
    }

    /// <summary>
    /// Creates the roster of a new formation. It includes lost nodes, so the founder needs a majority of all nodes that it has ever been
    /// connected to.
    /// </summary>
    private Roster FoundingRoster(long counter)
    {
        var entries = ImmutableArray.CreateBuilder<RosterEntry>();
        entries.Add(new(Self, _sequence));
        foreach (var peer in _peers.Values)
            if (IsElector(peer) && (peer.IsLive || !IsBack(peer))) entries.Add(new(peer.Member, peer.LastSequence));
        entries.Sort(static (one, other) => one.Id.CompareTo(other.Id));
        return new(new(counter, 1), entries.ToImmutable(), []);
    }

    private void PursueClaim()
    {
        if (!_isEpochDurable) return;
        if (IsAcceptedByMajority())
        {
            RenewLease();
            if (_now < _actingUntil) BecomeMaster();
        }

        if (_claimState == ClaimState.Claiming && (_seenCounter > _epoch.Counter || _now - _claimedAt > 2 * _options.LostAfter))
            GiveUpClaim();
    }

    private void GiveUpClaim()
    {
        _claimState = ClaimState.Resigned;
        _isUrgent = _isDirty = true;
        _settledSince = _now;
    }

    /// <summary>Whether a majority, including this node, has durably accepted the epoch.</summary>
    private bool IsAcceptedByMajority() =>
        _roster.IsMajority(
            id => id == Self.Id
                || (_peers.TryGetValue(id, out var peer) && peer.Last is { } last && last.Epoch == _epoch && last.Master == Self.Id),
            IsIrrelevant);

    /// <summary>
    /// Whether the beat's sender follows this node. A follower accepts no other master as long as it keeps hearing from this node.
    /// </summary>
    private bool IsFollower(Beat beat) =>
        _holder == Self.Id && beat.Master == Self.Id && beat.Epoch.Formation == _epoch.Formation && beat.Epoch.Counter >= _tenure;

    private void OnRosterUpdate(Peer peer, RosterUpdate told)
    {
        if (!IsCredible(told.Epoch.Counter) || !TryRecordMessage(peer, told.Sequence, told.SentAt)) return;
        _seenCounter = Math.Max(_seenCounter, told.Epoch.Counter);
        _isDirty = true;

        // Record the sender's new stamp without waiting for its next beat. Otherwise its roster would look stale, this node would vote
        // for another candidate, and a master that changes the roster often would be made to hand over.
        if (peer.Last is { } last && last.Epoch.Formation == told.Epoch.Formation && told.Roster.Stamp.CompareTo(last.Stamp) > 0)
            peer.Last = last with { Stamp = told.Roster.Stamp };
        if (IsActingNow) return;
        if (told.Roster.Members.Length > _options.MaxMembers)
        {
            ReportFull(Self);
            return;
        }

        if (peer.Id == _holder && told.Epoch == _epoch) OnOwnMasterRoster(told);
        else if (IsTakenOutBy(told) && (!IsBound || peer.Id == _holder)) LeaveFormation();
        else if (told.Epoch == _epoch && told.ClaimState == ClaimState.Acting && !IsBound) FollowWinner(peer, told);
        else if (told.Epoch.Counter > _counter && (!IsBound || peer.Id == _holder)) Consider(peer, told);
        SendBeat(peer);
    }

    private void OnOwnMasterRoster(RosterUpdate told)
    {
        OnMasterMessage(told.Epoch, told.ClaimState);
        if (told.Roster.Stamp.CompareTo(_roster.Stamp) <= 0) return;
        if (told.Roster.Contains(Self.Id)) TakeRoster(told.Roster);
        else LeaveFormation();
    }

    /// <summary>
    /// Whether an acting master has dropped this node from a newer roster, because it considered the node gone or another incarnation
    /// took its name. This applies even if this node has claimed a higher epoch.
    /// </summary>
    private bool IsTakenOutBy(RosterUpdate told) =>
        told.ClaimState == ClaimState.Acting && told.Epoch.Formation == _epoch.Formation && told.Roster.Stamp.CompareTo(_roster.Stamp) > 0
        && !told.Roster.Contains(Self.Id);

    /// <summary>Switches to the winner if two nodes claimed the same epoch and this node accepted the losing claim (Raft §5.2).</summary>
    private void FollowWinner(Peer peer, RosterUpdate told)
    {
        _holder = peer.Id;
        _claimState = ClaimState.None;
        _isReleased = false;
        OnOwnMasterRoster(told);
    }

    /// <summary>Decides whether to accept a claimant's or master's higher epoch. This node must not be bound to another master.</summary>
    private void Consider(Peer peer, RosterUpdate told)
    {
        var isActing = told.ClaimState == ClaimState.Acting;
        var isOurs = told.Epoch.Formation == _epoch.Formation;
        var entry = told.Roster.Find(Self.Id);
        if (entry is null) return;
        if (isOurs ? !isActing && told.Roster.Stamp.CompareTo(_roster.Stamp) < 0 : !CanSwitchFormation(told, entry, isActing)) return;
        var from = _epoch.Formation;
        if (!isOurs) _roster = Roster.Empty;
        Accept(told.Epoch, peer.Id, ClaimState.None);
        if (isActing) _canVote = true;
        if (!isOurs || isActing || told.Roster.Stamp.CompareTo(_roster.Stamp) > 0) TakeRoster(told.Roster);
        if (isOurs) return;
        _participation = Participation.Ordinary;
        if (isActing) Report(new FormationJoined(from, told.Epoch.Formation, peer.Member));
    }

    private void TakeRoster(Roster roster)
    {
        foreach (var entry in roster.Members)
        {
            if (entry.Id == Self.Id || _departed.ContainsKey(entry.Id)) continue;
            var peer = _peers.TryGetValue(entry.Id, out var known) ? known : AddMember(entry.Member, roster);
            var former = _roster.Find(entry.Id);
            if (former is null) peer.ExpectedAt = _now;
            if (former?.Since != entry.Since) peer.RosteredAt = _now;
        }

        _roster = roster;
        _isDirty = true;
    }
}
