using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Voting;

// Resolves duplicate node names in the broadcast election. If two live nodes have the same name, one keeps it, and the other is rejected
// and stops. These criteria pick the winner, in order: belonging to a formation (a group that elects a master), the older formation, the
// higher epoch (term), the newer version (stamp) of the roster (member list), being in the roster, and the earlier start.
internal sealed partial class VotingCore
{
    private void ResolveNameConflicts()
    {
        foreach (var peer in _peers.Values)
        {
            if (peer.IsLive && peer.Member.Name == Self.Name && !_departed.ContainsKey(peer.Id)
                && HasPriority(Self, AnnouncedClaim.Epoch, AnnouncedStamp, peer.Member, peer.Last!))
                Reject(peer, RejectionReason.NameTaken, Self);
        }
    }

    /// <summary>
    /// Whether <paramref name="one"/> wins a name conflict with <paramref name="other"/>. The decision uses only the epochs and stamps that
    /// both nodes have announced in their heartbeats (beats). Otherwise two nodes with different rosters could reject each other, and both
    /// would stop.
    /// </summary>
    private bool HasPriority(VotingMember one, VotingEpoch epoch, RosterStamp stamp, VotingMember other, Beat otherBeat)
    {
        var (otherEpoch, otherStamp) = (otherBeat.Epoch, otherBeat.Stamp);
        if (epoch.IsNone != otherEpoch.IsNone) return otherEpoch.IsNone;
        if (epoch.Formation != otherEpoch.Formation) return epoch.Formation.IsOlderThan(otherEpoch.Formation);
        if (epoch.Counter != otherEpoch.Counter) return epoch.Counter > otherEpoch.Counter;
        if (stamp != otherStamp) return stamp.CompareTo(otherStamp) > 0;
        var (isIn, isOtherIn) = (_roster.Contains(one.Id), _roster.Contains(other.Id));
        return isIn != isOtherIn ? isIn : s_byBirth.Compare(one, other) < 0;
    }

    /// <summary>Returns the live node that already has the peer's name, or null.</summary>
    private VotingMember? FindNameHolder(Peer peer)
    {
        if (peer.Member.Name == Self.Name) return Self;
        foreach (var entry in _roster.Members)
        {
            if (entry.Id == peer.Id || entry.Member.Name != peer.Member.Name || _departed.ContainsKey(entry.Id)) continue;
            if (_peers.TryGetValue(entry.Id, out var holder) && holder.IsLive) return holder.Member;
        }

        return null;
    }

    /// <summary>
    /// Whether the name's holder was still sending well after the newcomer appeared, which proves that they are two processes.
    /// </summary>
    private bool HasBeenHeardSince(VotingMember holder, Peer newcomer) =>
        holder.Id == Self.Id || _peers[holder.Id].HeardAt >= newcomer.DiscoveredAt + (_options.LostAfter / 2);

    private void Reject(Peer peer, RejectionReason reason, VotingMember? holder)
    {
        if (_now - peer.RejectedAt < s_rejectionInterval) return;
        peer.RejectedAt = _now;
        _effects.Messages.Add(new Refusal(Self.Id, peer.Id, reason, holder, peer.Last?.Epoch ?? VotingEpoch.None));
        Report(new MemberRefused(peer.Member, reason, holder));
    }

    private void OnRejection(Peer peer, Refusal rejection)
    {
        // The rejection may be stale if this node has accepted another epoch since, for example by joining a formation.
        if (rejection.SeenEpoch != AnnouncedClaim.Epoch) return;
        if (rejection.Why == RejectionReason.Full) Report(new MemberRefused(Self, RejectionReason.Full, null));
        if (rejection is not { Why: RejectionReason.NameTaken, Holder: { } holder } || holder.Id == Self.Id) return;
        BeginLeaving(
            VotingStopReason.NameTaken,
            $"{peer.Member} rejected it, because a live node has the name {Self.Name}: {holder.Host}:{holder.Port}. "
            + "Give this node another name.");
    }
}
