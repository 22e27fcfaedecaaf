using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Voting;

// The master's lease in the broadcast election. The lease lasts for StopAfter (500 ms by default) from when the master sent the last
// heartbeat that a majority acknowledged. Each member of that majority promises to reject other masters for LostAfter (800 ms by default)
// after it received that heartbeat. The old master therefore stops before a new master starts, regardless of message delays, provided that
// no clock drifts by more than VotingOptions.DriftBound. An epoch is like a Raft term, and belongs to a formation (a group of nodes that
// elects one master). _epoch is the last epoch that this node accepted, _epochOwner the node that claimed it, and _actingEpoch the epoch in
// which this node is master.
internal sealed partial class VotingCore
{
    private readonly List<TimeSpan> _followedAt = [];
    private TimeSpan _actingUntil;
    private bool _formationHadMaster;

    /// <summary>Resigns if the lease has expired. Runs before every input is handled.</summary>
    private void ResignIfLeaseExpired()
    {
        if (!IsActingNow || _now < _actingUntil) return;
        RenewLease();
        if (_now >= _actingUntil) Resign($"it has not heard from a majority for {_options.StopAfter.TotalSeconds} s");
    }

    /// <summary>
    /// Recomputes when the lease expires. While the roster (the member list) is changing, a majority of the old members is enough, because
    /// any rival would need the support of at least one of them. Completing the change also requires a majority of the new members.
    /// </summary>
    private void RenewLease() =>
        _actingUntil = (_roster.IsChanging ? GetLeaseStart(_roster.Before) : GetLeaseStart(_roster.Members.Select(entry => entry.Id)))
            + _options.StopAfter;

    /// <summary>
    /// Returns the send time of the latest heartbeat that a majority of <paramref name="members"/> acknowledged as followers. Members that
    /// have left are not counted.
    /// </summary>
    private TimeSpan GetLeaseStart(IEnumerable<MemberId> members)
    {
        _followedAt.Clear();
        foreach (var id in members)
        {
            if (id == Self.Id) _followedAt.Add(_now);
            else if (!IsExcluded(id)) _followedAt.Add(_peers.GetValueOrDefault(id)?.FollowedAt ?? Peer.Never);
        }

        _followedAt.Sort();
        return _followedAt.Count == 0 ? Peer.Never : _followedAt[(_followedAt.Count - 1) / 2];
    }

    private void BecomeMaster()
    {
        Invariant.Check(DurableEpoch == _epoch, $"this node acts in {_epoch}, but {DurableEpoch} is durable");
        _actingEpoch = _epoch;
        _claimState = ClaimState.Acting;
        _formationHadMaster = true;
        _isUrgent = _isDirty = true;
        if (_roster.Stamp.Counter != _epoch.Counter) _roster = _roster with { Stamp = new(_epoch.Counter, 1) };
        UpdateRole("its election is complete");
    }

    /// <summary>Permanently stops acting as master in this epoch, which frees this node's followers to follow another master.</summary>
    private void Resign(string cause)
    {
        if (!IsActingNow) return;
        _actingEpoch = VotingEpoch.None;
        _claimState = ClaimState.Resigned;
        if (!_isEpochDurable) _previousClaim = _previousClaim with { ClaimState = ClaimState.Resigned };
        _isUrgent = _isDirty = true;
        UpdateRole(cause);
    }

    /// <summary>
    /// Resigns once a majority has settled on another candidate, so that the candidate can claim the next epoch. The master waits until no
    /// change of roster or epoch is in progress, and the candidate is live and has the current epoch and roster.
    /// </summary>
    private void ResignInFavourOf(MemberId winner)
    {
        if (winner.IsNone || winner == Self.Id || !IsSettled || _roster.IsChanging || _actingEpoch != _epoch) return;
        if (_peers.TryGetValue(winner, out var peer) && peer.IsLive
            && peer.Last is { } last && last.Epoch == _epoch && last.Stamp == _roster.Stamp)
            Resign($"a majority votes for {peer.Member}");
    }

    /// <summary>
    /// Moves this master to a higher epoch without a new election. A node accepts only epochs higher than its own, so a node whose counter
    /// has overtaken the master's could not follow it otherwise.
    /// </summary>
    private void RaiseEpoch()
    {
        if (!_isEpochDurable || _actingEpoch != _epoch || NextCounter >= MaxCounter) return;
        Accept(new(_epoch.Formation, NextCounter), Self.Id, ClaimState.Acting);
    }

    /// <summary>
    /// Reports a change of role, master or epoch, if there is one. An empty <paramref name="cause"/> selects a default text.
    /// </summary>
    private void UpdateRole(string cause)
    {
        var (role, master, epoch) = IsActingNow ? (VotingRole.Master, Self, _actingEpoch)
            : FollowedMaster() is { } followed ? (VotingRole.Slave, followed, AnnouncedClaim.Epoch)
            : (VotingRole.None, null, _roleEpoch);
        if (role == Role && master == Master && epoch == _roleEpoch) return;
        if (cause.Length == 0) cause = role == VotingRole.None ? "no master is responding" : "a master is active";
        var isNewMaster = role != Role || master != Master || epoch.Formation != _roleEpoch.Formation;
        _effects.RoleChanges.Add(new(Role, role, master, epoch, cause));
        (Role, Master, _roleEpoch) = (role, master, epoch);

        // A master that only raised its epoch (RaiseEpoch) is not reported as a new master.
        if (master is not null && isNewMaster) Report(new MasterSet(master, epoch));
    }

    /// <summary>The epoch of the last reported role change.</summary>
    private VotingEpoch _roleEpoch;

    /// <summary>
    /// Returns the acting master that this node follows, or null. This node's promise to the master must still hold (<see cref="IsBound"/>)
    /// and be part of its heartbeats, and the master's own heartbeats must say that it acts in the same formation.
    /// </summary>
    private VotingMember? FollowedMaster() =>
        _epochOwner != Self.Id && IsBound && AnnouncedClaim.Master == _epochOwner && _peers.TryGetValue(_epochOwner, out var peer)
        && peer.ClaimsToAct && peer.Formation == AnnouncedClaim.Epoch.Formation ? peer.Member : null;
}
