using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Voting;

// Accepting and storing epochs in the broadcast election. An epoch identifies one master's tenure, like a Raft term, within a formation (a
// group of nodes that elects one master). By accepting an epoch, a node promises not to follow another master for a while. The epoch must
// be durable before the node announces it or acts in it.
internal sealed partial class VotingCore
{
    private readonly SortedSet<FormationId> _formerFormations = [];

    /// <summary>The last accepted epoch, which may not be durable yet.</summary>
    private VotingEpoch _epoch;
    private VotingEpoch _persisting;

    /// <summary>The node that claimed the accepted epoch: its master or would-be master, which may be this node.</summary>
    private MemberId _epochOwner;
    private ClaimState _claimState;

    /// <summary>The claim that this node announces until the new epoch is durable.</summary>
    private EpochClaim _previousClaim;

    /// <summary>The epoch in which this node acts as master, or none.</summary>
    private VotingEpoch _actingEpoch;

    /// <summary>The highest epoch counter that this node has accepted.</summary>
    private long _counter;

    /// <summary>The highest epoch counter that this node has accepted or seen in a message.</summary>
    private long _seenCounter;

    /// <summary>The sequence number of the latest request to store an epoch.</summary>
    private long _epochSequence;
    private bool _isEpochDurable = true;
    private TimeSpan _epochOwnerHeardAt = Peer.Never;

    /// <summary>Whether the epoch's owner has resigned or left, which ends this node's promise early.</summary>
    private bool _isReleased;

    /// <summary>
    /// The claim to announce in heartbeats (beats). Until a new epoch is durable, the node keeps announcing the previous epoch. If the new
    /// epoch has a different owner, that announcement names no master, because this node no longer follows the previous one.
    /// </summary>
    private EpochClaim AnnouncedClaim => _isEpochDurable ? new(_epoch, _epochOwner, _claimState) : _previousClaim;

    /// <summary>
    /// Whether this node has promised not to follow another master. Accepting an epoch binds the node until the epoch's owner resigns
    /// or has been silent for <see cref="VotingOptions.LostAfter"/>. This promise keeps two masters from acting at the same time.
    /// </summary>
    private bool IsBound => !_epochOwner.IsNone && _epochOwner != Self.Id && !_isReleased && _now - _epochOwnerHeardAt < PromisedTime;

    /// <summary>
    /// How long the promise to follow the master lasts after its last message. The master's setting applies if it is longer than this
    /// node's, because such a master also has a longer lease.
    /// </summary>
    private TimeSpan PromisedTime => TimeSpan.Max(_options.LostAfter, _peers.GetValueOrDefault(_epochOwner)?.Last?.LostAfter ?? default);

    private bool IsActingNow => !_actingEpoch.IsNone;

    private bool HasFormation => !_epoch.IsNone;

    private long NextCounter => Math.Max(Math.Max(_counter, _seenCounter) + 1, _options.FirstCounter);

    /// <summary>
    /// Whether a counter from a message is in range. A corrupt, huge value would use up all epoch numbers. Every counter that a clock can
    /// give is in range, so that a wrong clock cannot cut a node off.
    /// </summary>
    private bool IsPlausible(long counter) =>
        counter >= 0 && counter < MaxCounter && counter <= Math.Max(_seenCounter, VotingOptions.MaxFirstCounter) + MaxCounterLeap;

    /// <summary>Accepts a higher epoch, which binds this node to its owner, and requests that the epoch be stored.</summary>
    private void Accept(VotingEpoch epoch, MemberId epochOwner, ClaimState claimState)
    {
        Invariant.Check(epoch.Counter > _counter, $"epoch {epoch} was accepted after counter {_counter}");
        Invariant.Check(
            _actingEpoch.IsNone || epochOwner == Self.Id,
            $"epoch {epoch} of {epochOwner} was accepted while this node acts in {_actingEpoch}");
        var claim = AnnouncedClaim;
        var isSameOwner = claim.Master == epochOwner && claim.Epoch.Formation == epoch.Formation;
        _previousClaim = isSameOwner
            ? claim
            : claim with { Master = MemberId.None, ClaimState = _epochOwner == Self.Id ? ClaimState.Resigned : ClaimState.None };
        if (HasFormation && _epoch.Formation != epoch.Formation) RecordFormerFormation(_epoch.Formation);
        _epoch = epoch;
        _epochOwner = epochOwner;
        _claimState = claimState;
        _counter = epoch.Counter;
        _seenCounter = Math.Max(_seenCounter, _counter);
        _isReleased = false;
        _joining = FormationId.None;
        _epochOwnerHeardAt = _now;
        _isEpochDurable = false;
        _isDirty = true;
        _persisting = epoch;
        _effects.Persist = new(epoch, ++_epochSequence);
    }

    private void OnEpochDurable(long sequence)
    {
        if (_isEpochDurable || sequence != _epochSequence) return;
        _isEpochDurable = _isDirty = true;
        DurableEpoch = _persisting;
        if (_leaving is null && _peers.TryGetValue(_epochOwner, out var epochOwner)) SendBeat(epochOwner);
    }

    /// <summary>Handles a message from the master whose epoch this node has accepted.</summary>
    private void OnMasterMessage(VotingEpoch epoch, ClaimState claimState)
    {
        if (claimState is ClaimState.Claiming or ClaimState.Acting)
        {
            if (epoch.Formation != _epoch.Formation) return;
            _epochOwnerHeardAt = _now;
            _formationHadMaster |= claimState == ClaimState.Acting;
        }
        else if (claimState == ClaimState.Resigned && epoch == _epoch)
        {
            _isReleased = true;
        }
    }

    /// <summary>
    /// Discards the formation's epoch and roster (its member list). Afterwards, only the formation's acting master can readmit this node.
    /// </summary>
    private void LeaveFormation()
    {
        if (!HasFormation) return;
        Invariant.Check(_actingEpoch.IsNone, $"formation {_epoch.Formation} was left while this node acts in it");
        RecordFormerFormation(_epoch.Formation);
        _epoch = VotingEpoch.None;
        _epochOwner = MemberId.None;
        _claimState = ClaimState.None;
        _previousClaim = default;
        _roster = Roster.Empty;

        // _openSince is the sequence number of the message with which this node's latest join request began. Advancing it invalidates the
        // roster entries that other nodes hold for earlier requests.
        _openSince = _sequence + 1;
        _isDirty = true;
    }

    /// <summary>
    /// Records that this node left a formation, so that only that formation's acting master can readmit it. The list is bounded by dropping
    /// the oldest formation.
    /// </summary>
    private void RecordFormerFormation(FormationId formation)
    {
        _formerFormations.Add(formation);
        _formationHadMaster = false;
        if (_formerFormations.Count > MaxRemembered) _formerFormations.Remove(_formerFormations.Min);
    }

    /// <summary>The epoch-related fields of a beat.</summary>
    private readonly record struct EpochClaim(VotingEpoch Epoch, MemberId Master, ClaimState ClaimState);
}
