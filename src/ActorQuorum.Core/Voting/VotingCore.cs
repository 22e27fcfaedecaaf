using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Voting;

/// <summary>
/// One node of the broadcast election (<c>aq vote</c>), as a deterministic state machine without I/O. This lease-based election picks one
/// master among nodes that discover each other, without a configured member list or a replicated log. The caller passes a batch of inputs
/// (a turn) to <see cref="Step"/>, and then carries out the effects from <see cref="EndTurn"/>.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>Every node sends every peer periodic heartbeats (beats) with its vote for the best candidate that it can reach.</item>
/// <item>The winner claims the next epoch, which is like a Raft term, and becomes master once a majority has durably accepted it.</item>
/// <item>The master holds a lease that the majority's replies renew, and resigns when the lease expires.</item>
/// <item>The nodes that elected a master are a formation, and its roster lists the members that count toward a majority. The master adds
/// and removes members by joint consensus.</item>
/// <item>When two formations meet, the younger one joins the older one.</item>
/// </list>
/// This file contains the state, inputs and outputs. Each rule has its own file.
/// </remarks>
internal sealed partial class VotingCore
{
    /// <summary>The upper bound for epoch counters, which is never reached in practice.</summary>
    private const long MaxCounter = 1L << 60;

    /// <summary>
    /// The largest plausible increase of the epoch counter. A message that exceeds it is treated as corrupt, because accepting it could
    /// exhaust the counter range on every node.
    /// </summary>
    private const long MaxCounterLeap = 1L << 32;

    private readonly VotingOptions _options;
    private readonly CandidateOrder _order;
    private readonly SplitMix64 _random;
    private readonly VotingEffects _effects = new();
    private readonly SortedDictionary<MemberId, Peer> _peers = [];
    private readonly TimeSpan _startedAt;
    private TimeSpan _now;

    /// <summary>Whether anything has changed that requires <see cref="Decide"/> to run at the end of the turn.</summary>
    private bool _isDirty = true;
    private bool _isStopped;

    public VotingCore(VotingOptions options, VotingEpoch durable, TimeSpan now)
    {
        _options = options.Validate();
        _order = new(options.Metric);
        _random = new(options.Seed);
        _startedAt = _now = _silenceFloor = _settledSince = now;
        _counter = _seenCounter = durable.Counter;
        DurableEpoch = durable;
    }

    public VotingMember Self => _options.Self;

    public VotingRole Role { get; private set; }

    /// <summary>The known acting master, or null.</summary>
    public VotingMember? Master { get; private set; }

    /// <summary>
    /// The last accepted epoch, or none if this node does not belong to a formation. It may not be on disk yet, unlike
    /// <see cref="DurableEpoch"/>.
    /// </summary>
    public VotingEpoch Epoch => _epoch;

    public VotingEpoch DurableEpoch { get; private set; }

    /// <summary>
    /// The epoch in which this node acts as master, or none. When a master raises its epoch, this lags behind <see cref="Epoch"/> until a
    /// majority has accepted the new one.
    /// </summary>
    public VotingEpoch ActingEpoch => _actingEpoch;

    /// <summary>When the master's lease expires unless it is renewed. Valid only while this node acts as master.</summary>
    public TimeSpan ActingUntil => _actingUntil;

    public Roster Roster => _roster;

    public MemberId Vote => _vote;

    public Participation Participation => _participation;

    /// <summary>Whether this node is saying goodbye or has stopped.</summary>
    public bool IsLeaving => _leaving is not null;

    /// <summary>Whether this node acts as master now, and its lease has not expired.</summary>
    public bool IsActing(TimeSpan now) => !_actingEpoch.IsNone && now < _actingUntil;

    public void Step(TimeSpan now, VotingInput input)
    {
        if (_isStopped) return;
        var before = _now;
        if (now > _now) _now = now;
        ResignIfLeaseExpired();
        ExtendDeadlinesAfterPause(before);
        switch (input)
        {
            case VotingTick: _isDirty = true; break;
            case MessageReceived(var message): OnMessage(message); break;
            case PeerFound(var member): AddContact(member, isGossip: false); break;
            case ConnectionBroken(var peer): OnConnectionBroken(peer); break;
            case EpochDurable(var sequence): OnEpochDurable(sequence); break;
            case Dispatch: BeginLeaving(VotingStopReason.Dispatched, "It was asked to dispatch."); break;
            default: throw new InvalidOperationException($"unknown input {input.GetType().Name}");
        }
    }

    /// <summary>Ends the turn, and decides what to do.</summary>
    /// <returns>The effects of the turn. They are valid until <see cref="BeginTurn"/>.</returns>
    public VotingEffects EndTurn()
    {
        if (_isStopped) return _effects;
        if (_isDirty)
        {
            _isDirty = false;
            _others = null;
            Decide();
        }

        SendBeats();
        return _effects;
    }

    /// <summary>Clears the effects of the last turn after they were carried out.</summary>
    public void BeginTurn() => _effects.Clear();

    /// <summary>
    /// Goodbyes, with which nodes leave gracefully, are always handled. Other messages count only if the sender is known, and neither node
    /// has said goodbye.
    /// </summary>
    private void OnMessage(VotingMessage message)
    {
        if (message.To != Self.Id) return;
        if (message is Goodbye goodbye) OnGoodbye(goodbye);
        else if (message is GoodbyeAcknowledged) OnGoodbyeAcknowledged(message.From);
        else if (_leaving is null && _peers.TryGetValue(message.From, out var peer) && !_departed.ContainsKey(message.From))
            OnMessage(peer, message);
    }

    private void OnMessage(Peer peer, VotingMessage message)
    {
        switch (message)
        {
            case Beat beat: OnBeat(peer, beat); break;
            case RosterUpdate update: OnRosterUpdate(peer, update); break;
            case ContactList list:
                foreach (var member in list.Contacts) AddContact(member, isGossip: true);
                break;
            case Refusal refusal: OnRejection(peer, refusal); break;
            default: throw new InvalidOperationException($"unknown message {message.GetType().Name}");
        }
    }

    /// <summary>Applies all rules to the current state. Order matters: lost members must be detected before votes are counted.</summary>
    private void Decide()
    {
        if (_leaving is not null)
        {
            ContinueLeaving();
            return;
        }

        DetectLosses();
        if (QuitInMinority()) return;
        ResolveNameConflicts();
        ChooseFormation();
        ChooseVote();
        CountVotes();
        if (_leaving is not null) return;
        MaintainRoster();
        UpdateRole("");
        ForgetSilentPeers();
    }

    private void Report(VotingEvent votingEvent) => _effects.Events.Add(votingEvent);
}
