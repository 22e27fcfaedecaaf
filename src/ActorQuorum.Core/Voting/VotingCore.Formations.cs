using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Voting;

// Merges formations in the broadcast election. A formation is a group of nodes that has elected a master, and two can arise when groups
// start without seeing each other. When they meet, the younger formation's master resigns, and then its members ask to join the older
// formation. A node without a formation joins any formation that has a master. An epoch is one master's tenure, like a Raft term. A
// claimant is a node that has claimed an epoch, but is not the acting master yet.
internal sealed partial class VotingCore
{
    /// <summary>The formation that this node is asking to join, or none.</summary>
    private FormationId _joining;

    /// <summary>The message sequence number at which this node's latest join request began.</summary>
    private long _openSince;

    /// <summary>
    /// Whether this node could help bootstrap a new formation: it has none, or is <c>Waiting</c> because its own has lost its majority. A
    /// node that abstains after a split vote cannot help.
    /// </summary>
    private bool IsOpen => _participation != Participation.Abstaining && (!HasFormation || _participation == Participation.Waiting);

    private void ChooseFormation()
    {
        var target = OldestActingFormation();
        if (IsActingNow && !target.IsNone) Resign("an older formation was found");

        // Do not ask to join while this node is a master or a claimant, has promised to follow a master (IsBound), or is storing an epoch.
        // In the last case, the request would remove this node from its formation's majority count, although the node is about to announce
        // its support for that epoch.
        var joining = IsActingNow || IsBound || _claimState == ClaimState.Claiming || !_isEpochDurable ? FormationId.None : target;
        if (joining == _joining) return;
        _joining = joining;
        if (!joining.IsNone) _openSince = _sequence + 1;
    }

    /// <summary>
    /// Returns the oldest other formation whose acting master is connected to this node. If this node's own formation can still elect
    /// a master, only older formations qualify.
    /// </summary>
    private FormationId OldestActingFormation()
    {
        var oldest = FormationId.None;
        foreach (var peer in _peers.Values)
        {
            var other = peer.Formation;
            if (!peer.IsLive || !peer.ClaimsToAct || other == _epoch.Formation) continue;
            if (HasFormation && _participation == Participation.Ordinary && !other.IsOlderThan(_epoch.Formation)) continue;
            if (oldest.IsNone || other.IsOlderThan(oldest)) oldest = other;
        }

        return oldest;
    }

    /// <summary>
    /// Whether this node can switch to the sender's formation, which discards its current epoch and roster (member list).
    /// </summary>
    /// <remarks>
    /// <paramref name="entry"/> is this node's entry in the sender's roster, and must be based on this node's latest join request. This
    /// node then follows an acting master if it asked to join that formation, or if it is open and has never belonged to that formation. It
    /// follows a claimant only if it is open, is not joining another formation, and has never belonged to the claimant's. A former member
    /// needs the acting master, because a claimant may not know which epochs and rosters that member had accepted.
    /// </remarks>
    private bool CanSwitchFormation(RosterUpdate update, RosterEntry entry, bool isActing)
    {
        if (entry.Since < _openSince) return false;
        var isKnown = _formerFormations.Contains(update.Epoch.Formation);
        return isActing
            ? _joining == update.Epoch.Formation || (IsOpen && !isKnown)
            : IsOpen && _joining.IsNone && !isKnown;
    }
}
