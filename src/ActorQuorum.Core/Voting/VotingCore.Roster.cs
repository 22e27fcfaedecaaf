using System.Collections.Immutable;
using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Voting;

// Membership changes in the broadcast election. The roster lists the members of a formation (a group of nodes with one master) that count
// toward a majority. Only the acting master changes it, one change at a time, by joint consensus (Raft §6): a change completes when
// majorities of both the old and the new members have the new roster. The minority side of a partition therefore cannot gain a majority by
// adding nodes. A stamp is a roster's version, an epoch is like a Raft term, and peer.Last is the peer's latest heartbeat. A roster entry's
// Since and a heartbeat's OpenSince are message sequence numbers, which show whether the entry reflects the node's latest join request.
internal sealed partial class VotingCore
{
    private Roster _roster = Roster.Empty;

    /// <summary>
    /// Runs on the node that claimed the current epoch. A master that has just raised its epoch keeps acting in the previous one
    /// (<see cref="_actingEpoch"/>), and changes nothing until a majority has accepted the new one.
    /// </summary>
    private void MaintainRoster()
    {
        if (_epochOwner != Self.Id || !_isEpochDurable) return;
        if (IsActingNow)
        {
            RenewLease();
            if (_actingEpoch == _epoch && !RaiseAboveMembers()) ChangeRoster();
            else if (IsAcceptedByMajority()) _actingEpoch = _epoch;
        }

        if (_isEpochDurable && _claimState is ClaimState.Claiming or ClaimState.Acting) SendRosters();
    }

    /// <summary>
    /// Raises this master's epoch if a member's epoch counter is higher, which happens after that member failed to become master. The
    /// member could not follow this master otherwise. Returns whether there is such a member.
    /// </summary>
    private bool RaiseAboveMembers()
    {
        foreach (var peer in _peers.Values)
        {
            if (!peer.IsLive || peer.Formation != _epoch.Formation || peer.Last!.Counter <= _epoch.Counter || !_roster.Contains(peer.Id))
                continue;
            RaiseEpoch();
            return true;
        }

        return false;
    }

    /// <summary>
    /// Starts or completes a change, once a majority has the current roster. A change completes only if the new members alone would keep
    /// the master's lease valid.
    /// </summary>
    private void ChangeRoster()
    {
        if (_roster.IsChanging && DropDeadNewcomers()) return;
        if (!_roster.IsMajority(HoldsRoster, IsExcluded)) return;
        if (!_roster.IsChanging) BeginChange();
        else if (GetLeaseStart(_roster.Members.Select(entry => entry.Id)) + _options.StopAfter > _now)
            _roster = _roster with { Stamp = NextStamp, Before = [] };
    }

    /// <summary>
    /// Removes new members that failed while joining, because they would block the change forever. This is safe, because every decision
    /// still needs a majority of the old members.
    /// </summary>
    private bool DropDeadNewcomers()
    {
        var members = _roster.Members.RemoveAll(entry => entry.Id != Self.Id && !HasJoined(entry.Id) && !MayStillRespond(entry.Id));
        if (members.Length == _roster.Members.Length) return false;
        _roster = _roster with { Stamp = NextStamp, Members = members };
        return true;
    }

    /// <summary>Whether a roster member was already a member before the change in progress, if there is one.</summary>
    private bool HasJoined(MemberId id) => !_roster.IsChanging || _roster.Before.BinarySearch(id) >= 0;

    private RosterStamp NextStamp => new(_epoch.Counter, _roster.Stamp.Counter == _epoch.Counter ? _roster.Stamp.Version + 1 : 1);

    /// <summary>Whether a member follows this master and has the current version of the roster.</summary>
    private bool HoldsRoster(MemberId id) =>
        id == Self.Id || (_peers.GetValueOrDefault(id)?.Last is { } last && IsFollower(last) && last.Stamp == _roster.Stamp);

    /// <summary>
    /// Starts a change that removes departed members and adds those that ask to join. Does nothing if there are none. If a joining node's
    /// epoch counter is not below this master's, the master raises its epoch first, because a node accepts only higher epochs.
    /// </summary>
    private void BeginChange()
    {
        var members = _roster.Members.ToList();
        var removed = members.RemoveAll(entry => _departed.ContainsKey(entry.Id) || IsObsolete(entry));
        Invariant.Check(members.Exists(entry => entry.Id == Self.Id), $"{Self} removes itself from its roster");
        var needsHigherEpoch = false;
        var added = 0;
        foreach (var peer in _peers.Values)
        {
            if (!AsksToJoin(peer) || !CanJoin(peer, members)) continue;
            removed += members.RemoveAll(entry => peer.Member.IsRestartOf(entry.Member));
            members.Add(new(peer.Member, peer.LastSequence));
            needsHigherEpoch |= peer.Last!.Counter >= _epoch.Counter;
            added++;
        }

        if (added + removed == 0) return;
        if (needsHigherEpoch)
        {
            RaiseEpoch();
            return;
        }

        ImmutableArray<MemberId> before = [.. _roster.Members.Where(entry => !IsObsolete(entry)).Select(entry => entry.Id)];
        _roster = new(NextStamp, [.. members.OrderBy(entry => entry.Id)], before);
        RenewLease();
    }

    private bool AsksToJoin(Peer peer) =>
        peer.IsLive && peer.Last!.Joining == _epoch.Formation && peer.Formation != _epoch.Formation
        && (_roster.Find(peer.Id) is not { } entry || entry.Since < peer.Last.OpenSince);

    private bool CanJoin(Peer peer, List<RosterEntry> members)
    {
        if (FindNameHolder(peer) is { } holder)
        {
            // Reject the peer only if the node that has its name is still sending, because that node may be the peer itself before a
            // restart.
            if (HasBeenHeardSince(holder, peer)) Reject(peer, RejectionReason.NameTaken, holder);
            return false;
        }

        if (members.Exists(entry => entry.Member.Name == peer.Member.Name && !_roster.Contains(entry.Id))) return false;
        if (members.Count < _options.MaxMembers) return true;
        Reject(peer, RejectionReason.Full, null);
        return false;
    }

    private void SendRosters()
    {
        foreach (var peer in _peers.Values)
        {
            if (_departed.ContainsKey(peer.Id) || !NeedsRoster(peer)) continue;
            var hasChanged = peer.RosterSent != _roster.Stamp || peer.RosterSentEpoch != _epoch;
            if (!hasChanged && _now - peer.RosterSentAt < _options.Heartbeat) continue;
            (peer.RosterSent, peer.RosterSentEpoch, peer.RosterSentAt) = (_roster.Stamp, _epoch, _now);
            _effects.Messages.Add(new RosterUpdate(Self.Id, peer.Id, ++_sequence, StampedNow, _epoch, _claimState, _roster));
        }
    }

    /// <summary>
    /// Whether to send the roster to a peer. A peer that already has it needs none. A listed peer gets it unless its entry is obsolete, and
    /// an unlisted peer that still names this formation gets it so that it learns of its removal.
    /// </summary>
    private bool NeedsRoster(Peer peer)
    {
        var last = peer.Last;
        if (last is not null && last.Epoch == _epoch && last.Master == Self.Id && last.Stamp == _roster.Stamp) return false;
        if (_roster.Find(peer.Id) is { } entry) return !IsObsolete(entry, peer);
        return _claimState == ClaimState.Acting && peer.Formation == _epoch.Formation;
    }

    private bool IsObsolete(RosterEntry entry) => _peers.TryGetValue(entry.Id, out var peer) && IsObsolete(entry, peer);

    /// <summary>
    /// Whether a roster entry is obsolete and no longer counts, because the member has since sent a new join request or become an ordinary
    /// member of another formation. Only heartbeats received after this node learned of the entry are evidence, because a new formation's
    /// first roster deliberately includes silent nodes, whatever they last announced.
    /// </summary>
    private bool IsObsolete(RosterEntry entry, Peer peer)
    {
        if (peer.Last is not { } last || last.Epoch.Formation == _epoch.Formation || peer.HeardAt < peer.RosteredAt) return false;
        if (last.OpenSince > entry.Since) return true;
        return !last.Epoch.IsNone && last.Participation == Participation.Ordinary
            && last.Joining != _epoch.Formation && last.Sequence > entry.Since;
    }

    /// <summary>Whether a member can be excluded from majorities, because it has left and no master's lease still depends on it.</summary>
    private bool IsExcluded(MemberId id)
    {
        if (_departed.TryGetValue(id, out var departure)) return _now >= departure.FreeAt;
        return _roster.Find(id) is { } entry && IsObsolete(entry);
    }
}
