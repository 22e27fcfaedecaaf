using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Voting;

/// <content>Row QC-14: an epoch must be durable before this node announces it or acts in it.</content>
internal sealed partial class VotingCore
{
    private readonly SortedSet<FormationId> _left = [];
    private VotingEpoch _epoch;
    private VotingEpoch _persisting;
    private MemberId _holder;
    private ClaimState _claimState;
    private EpochClaim _before;
    private VotingEpoch _actingEpoch;
    private long _counter;
    private long _seenCounter;
    private long _epochSequence;
    private bool _isEpochDurable = true;
    private TimeSpan _holderHeardAt = Peer.Never;
    private bool _isReleased;

    /// <summary>
    /// The claim to announce in beats. Until a new epoch is durable, the node keeps announcing the previous epoch. If the master has
    /// changed, the announcement no longer includes the previous master.
    /// </summary>
    private EpochClaim AnnouncedClaim => _isEpochDurable ? new(_epoch, _holder, _claimState) : _before;

    /// <summary>
    /// Whether this node has promised not to follow another master. Accepting an epoch binds the node until the epoch's owner resigns
    /// or has been silent for <see cref="VotingOptions.LostAfter"/>. This promise keeps two masters from acting at the same time.
    /// </summary>
    private bool IsBound => !_holder.IsNone && _holder != Self.Id && !_isReleased && _now - _holderHeardAt < _options.LostAfter;

    private bool IsActingNow => !_actingEpoch.IsNone;

    private bool HasFormation => !_epoch.IsNone;

    private long NextCounter => Math.Max(_counter, _seenCounter) + 1;

    private bool IsCredible(long counter) =>
        counter >= 0 && counter < MaxCounter && counter <= Math.Max(_counter, _seenCounter) + MaxCounterLeap;

    private void Accept(VotingEpoch epoch, MemberId holder, ClaimState own)
    {
        Invariant.Check(epoch.Counter > _counter, $"epoch {epoch} was accepted after counter {_counter}");
        Invariant.Check(
            _actingEpoch.IsNone || holder == Self.Id,
            $"epoch {epoch} of {holder} was accepted while this node acts in {_actingEpoch}");
        var word = AnnouncedClaim;
        var isSameHolder = word.Master == holder && word.Epoch.Formation == epoch.Formation;
        _before = isSameHolder
            ? word
            : word with { Master = MemberId.None, ClaimState = _holder == Self.Id ? ClaimState.Resigned : ClaimState.None };
        if (HasFormation && _epoch.Formation != epoch.Formation) Leave(_epoch.Formation);
        _epoch = epoch;
        _holder = holder;
        _claimState = own;
        _counter = epoch.Counter;
        _seenCounter = Math.Max(_seenCounter, _counter);
        _isReleased = false;
        _joining = FormationId.None;
        _holderHeardAt = _now;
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
        if (_leaving is null && _peers.TryGetValue(_holder, out var holder)) SendBeat(holder);
    }

    /// <summary>Handles a message from the master whose epoch this node has accepted.</summary>
    private void OnMasterMessage(VotingEpoch epoch, ClaimState claimState)
    {
        if (claimState is ClaimState.Claiming or ClaimState.Acting)
        {
            if (epoch.Formation != _epoch.Formation) return;
            _holderHeardAt = _now;
            _canVote |= claimState == ClaimState.Acting;
        }
        else if (claimState == ClaimState.Resigned && epoch == _epoch)
        {
            _isReleased = true;
        }
    }

    /// <summary>Discards the formation's epoch and roster. Afterwards, only the formation's acting master can readmit this node.</summary>
    private void LeaveFormation()
    {
        if (!HasFormation) return;
        Invariant.Check(_actingEpoch.IsNone, $"formation {_epoch.Formation} was left while this node acts in it");
        Leave(_epoch.Formation);
        _epoch = VotingEpoch.None;
        _holder = MemberId.None;
        _claimState = ClaimState.None;
        _before = default;
        _roster = Roster.Empty;
        _openSince = _sequence + 1;
        _isDirty = true;
    }

    /// <summary>
    /// Records that this node left a formation. Only the newest formations are kept, because old formations no longer hold elections.
    /// </summary>
    private void Leave(FormationId formation)
    {
        _left.Add(formation);
        _canVote = false;
        if (_left.Count > MaxRemembered) _left.Remove(_left.Min);
    }

    /// <summary>The epoch-related fields of a beat.</summary>
    private readonly record struct EpochClaim(VotingEpoch Epoch, MemberId Master, ClaimState ClaimState);
}
