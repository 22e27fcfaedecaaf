using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.Core.Raft;

/// <summary>
/// One member of a Raft group, as a deterministic state machine without I/O, similar to etcd's <c>raft.RawNode</c>. The node's actor passes
/// a batch of inputs to <see cref="Step"/>, and then calls <see cref="EndTurn"/> for their <see cref="Effects"/>: messages to send, and
/// entries to persist and to apply. One such batch is called a turn. The class is not thread-safe.
/// </summary>
/// <remarks>
/// This file contains the state, inputs and outputs, and each part of the algorithm has its own file. "Raft §n" refers to the extended Raft
/// paper, and "dissertation §n" to Ongaro's thesis.
/// </remarks>
internal sealed partial class RaftCore
{
    private readonly RaftOptions _options;
    private readonly RaftLog _log;
    private readonly SplitMix64 _random;
    private readonly MembershipHistory _memberships;
    private readonly OwnCandidacy _candidacy;
    private readonly SlowDiskDetector _slowDiskDetector = new();
    private readonly Effects _effects = new();
    private readonly LogCursor _applyCursor = new(MemberId.None);
    private readonly List<RaftMessage> _outbox = [];
    private readonly List<RaftMessage> _onceDurable = [];
    private HardState _state;
    private TimeSpan _now;
    private TimeSpan _lastTick;
    private bool _isStateChanged;

    /// <summary>The sequence number of the last storage request that was issued.</summary>
    private long _persistSequence;

    /// <summary>The sequence number of the last storage request that changed the hard state.</summary>
    private long _stateSequence;

    /// <summary>The sequence number of the last storage request that has completed.</summary>
    private long _durableSequence;

    /// <summary>When the disk last completed a request, or was given one while idle. It serves to detect a hung disk.</summary>
    private TimeSpan _diskLastHeard;

    /// <summary>The last index that was passed to the state machine, which may not have applied it yet.</summary>
    private long _applyingIndex;

    /// <summary>Starts as a follower (Raft §5.2) with the state on disk.</summary>
    public RaftCore(RaftOptions options, DurableState durable, TimeSpan now)
    {
        _options = options;
        _random = new(options.Seed);
        _candidacy = new(options);
        _catchUp = new(options.CatchUpRateBytes);
        _log = new(durable.Entries, durable.Base);
        _state = durable.State;
        _directory = new(options.IsCopy, options.IsCopyConfirmed, options.CopyId, options.CopyListenTime);
        Branch = options.Branch;
        _now = _lastTick = now;
        _memberships = new(_state.Founding.IsEmpty ? Membership.Unbound(options.Members) : new(_state.Founding));
        _seedIndex = durable.Snapshot.IsSeed ? durable.Snapshot.Index : 0;
        RestoreFromSnapshot(durable);
        StartIdentity();
        ResetElectionDeadline();
    }

    public MemberId Self => _options.Self;

    public Role Role { get; private set; }

    public long Term => _state.Term;

    public MemberId Vote => _state.Vote;

    /// <summary>The known leader of the current term.</summary>
    public MemberId Leader { get; private set; }

    public long CommitIndex { get; private set; }

    public long AppliedIndex { get; private set; }

    /// <summary>
    /// Whether this member can vote and counts for quorums. It can once the cluster has recorded its data directory, so that a member that
    /// lost its disk cannot vote twice (see RaftCore.Identity.cs).
    /// </summary>
    public bool CanVote => _state.Proven;

    /// <summary>
    /// The hash of the cluster's initial members, which identifies the cluster's bootstrap. It is zero until this member can vote, because
    /// the list can still change until then.
    /// </summary>
    public ulong ProvenFounding => CanVote ? Fingerprint : 0;

    public RaftLog Log => _log;

    /// <summary>The latest configuration in the log.</summary>
    public Membership Membership => _memberships.Latest;

    /// <summary>Returns the latest configuration up to <paramref name="index"/>.</summary>
    public Membership MembershipAt(long index) => _memberships.CommittedAt(index);

    /// <summary>The index of the latest configuration; zero for the initial configuration.</summary>
    public long MembershipIndex => _memberships.LatestIndex;

    /// <summary>
    /// Whether the rest of the node is healthy enough to lead. It affects only the <see cref="Candidacy"/> that this member reports to the
    /// leader.
    /// </summary>
    public bool IsNodeFit { get; set; } = true;

    /// <summary>Lets the simulator check invariants. Null in production.</summary>
    public IRaftCoreObserver? Watcher { get; set; }

    public IReadOnlyList<Progress> Followers => _followers;

    public void Step(TimeSpan now, RaftInput input)
    {
        _now = now;
        switch (input)
        {
            case Tick: OnTick(); break;
            case Received(var message): OnMessage(message); break;
            case Propose propose: OnPropose(propose); break;
            case Read read: OnRead(read); break;
            case Persisted persisted: OnPersisted(persisted); break;
            case EntriesRead read: (read.Reader.IsNone ? _applyCursor : FindProgress(read.Reader)?.Cursor)?.OnRead(read.Entries); break;
            case EntryUnusable unusable: OnEntryUnusable(unusable); break;
            case Applied applied: OnApplied(applied); break;
            case Unreachable unreachable: OnUnreachable(unreachable); break;
            case HandOver(var successor): OnHandOver(Membership, successor); break;
            case ChangeMembers change: OnChangeMembers(change); break;
            case SnapshotTaken taken: OnSnapshotTaken(taken); break;
            case SnapshotSent sent: OnSnapshotSent(sent); break;
            case SnapshotFailed failed: OnSnapshotFailed(failed); break;
            case SnapshotArrived arrived: OnSnapshotArrived(arrived); break;
            case SnapshotInstalled installed: OnSnapshotInstalled(installed); break;
            default: throw new InvariantViolationException($"unknown input {input.GetType().Name}");
        }

        Watcher?.Handled(now, input);
    }

    /// <summary>Ends the turn, and returns the combined results of its steps. They are valid until the next turn.</summary>
    public Effects EndTurn()
    {
        AdvanceCommit();
        ConfirmCopy();
        AdvanceMembership();
        BeginReadRound();

        // Drop removed members before SendAppends, so that nothing more is sent to them.
        RemoveDeparted();
        SendAppends();
        SendCommitNotices();
        SendAcknowledgement();
        CollectPersist();
        CollectApply();
        LimitLogMemory();
        ReportConfiguration();
        Watcher?.TurnEnded(_effects);
        return _effects;
    }

    /// <summary>Clears the effects of the last turn after they were carried out.</summary>
    public void BeginTurn() => _effects.Clear();

    private void OnMessage(RaftMessage message)
    {
        // Raft §6: accept any sender, because it may belong to a configuration that this node has not seen yet.
        if (message.Group != _options.Group || message.To != Self) return;

        // A member whose disk lacks entries that it once acknowledged (for example, an old disk image) handles only heartbeats. It must
        // neither vote nor acknowledge anything until it has a new data directory.
        if (_hasLostEntries && message is not Heartbeat) return;
        switch (message)
        {
            case RequestVote request: OnRequestVote(request); break;
            case RequestVoteReply reply: OnRequestVoteReply(reply); break;
            case AppendEntries append: OnAppendEntries(append); break;
            case AppendEntriesReply reply: OnAppendEntriesReply(reply); break;
            case Heartbeat heartbeat: OnHeartbeat(heartbeat); break;
            case HeartbeatReply reply: OnHeartbeatReply(reply); break;
            case TimeoutNow timeout: OnTimeoutNow(timeout); break;
            case Introduction introduction: OnIntroduction(introduction); break;
            default: throw new InvariantViolationException($"unknown message {message.GetType().Name}");
        }
    }

    private void ChangeState(HardState state)
    {
        Invariant.Check(state.Term >= _state.Term, $"the term decreased from {_state.Term} to {state.Term}");
        Invariant.Check(
            state.Term > _state.Term || _state.Vote.IsNone || state.Vote == _state.Vote,
            $"the vote of term {_state.Term} changes from {_state.Vote} to {state.Vote}");
        if (state.Equals(_state)) return;
        _state = state;
        _isStateChanged = true;
    }

    /// <summary>Whether the current term, vote and identity are durable.</summary>
    private bool IsStateDurable => !_isStateChanged && _stateSequence <= _durableSequence;

    private void Send(RaftMessage message) => _outbox.Add(message);

    private void SendOnceDurable(RaftMessage message) => _onceDurable.Add(message);

    /// <summary>
    /// Builds this turn's storage request. No message may be sent before the term and vote are durable, so all messages are held back
    /// while the hard state is being written. At other times, only acknowledgements of non-durable entries are held back.
    /// </summary>
    private void CollectPersist()
    {
        if (IsStateDurable)
        {
            _effects.Messages.AddRange(_outbox);
        }
        else
        {
            _onceDurable.AddRange(_outbox);
        }

        _outbox.Clear();
        if (!_isStateChanged && !_log.HasPendingChanges && _onceDurable.Count == 0) return;
        var (logBase, truncateFrom, entries) = _log.TakePendingChanges();
        if (_persistSequence == _durableSequence) _diskLastHeard = _now;
        _persistSequence++;
        if (_isStateChanged) _stateSequence = _persistSequence;
        if (!entries.IsEmpty) _slowDiskDetector.OnWriteBegun(_persistSequence, _log.LastIndex, _now);
        _effects.Persist = new(
            _options.Group, _isStateChanged ? _state : null, truncateFrom, entries,
            _log.LastIndex, _log.Generation, _persistSequence, [.. _onceDurable]) { Base = logBase };
        _onceDurable.Clear();
        _isStateChanged = false;
    }

    /// <summary>
    /// Evicts most entries that are applied and replicated to all followers ("settled") from memory, because every garbage collection would
    /// copy them. They are needed again only for a follower that is behind after the next election.
    /// </summary>
    private void LimitLogMemory()
    {
        var settled = _applyingIndex;
        foreach (var follower in _followers) settled = Math.Min(settled, follower.MatchIndex);
        var neededBytes = _log.SizeBetween(Math.Clamp(settled, _log.BaseIndex, _log.LastIndex), _log.LastIndex);
        _log.LimitMemory(Math.Min(_options.LogMemoryBytes, Math.Max(neededBytes, _options.SettledLogMemoryBytes)));
    }

    /// <summary>
    /// Handles a completed write. Two things may have waited for it: a new member's right to vote, which needs the entry that records its
    /// data directory, and a candidate's own vote.
    /// </summary>
    private void OnPersisted(Persisted persisted)
    {
        Invariant.Check(
            persisted.Sequence <= _persistSequence, $"write {persisted.Sequence} is durable, but only {_persistSequence} were requested");
        _durableSequence = Math.Max(_durableSequence, persisted.Sequence);
        _diskLastHeard = _now;
        if (Role == Role.Leader && WasRecentlyPaused) _slowDiskDetector.Restart();
        _slowDiskDetector.OnDurable(persisted.Sequence, _now);
        _log.Acknowledge(persisted.LastIndex, persisted.Generation);
        AllowVoteByBinding();
        CountOwnVote();
    }

    private void OnApplied(Applied applied)
    {
        Invariant.Check(
            applied.Index <= _applyingIndex,
            $"entry {applied.Index} was applied, but only entries up to {_applyingIndex} were passed to the state machine");
        AppliedIndex = Math.Max(AppliedIndex, applied.Index);
    }

    /// <summary>
    /// Collects the entries that are committed and locally durable for the state machine. The entries that wait to be applied are limited
    /// in number and in bytes. Nothing is applied while a snapshot is being installed.
    /// </summary>
    private void CollectApply()
    {
        if (_installing is not null) return;
        var last = Math.Min(Math.Min(CommitIndex, _log.DurableIndex), AppliedIndex + _options.ApplyWindow);
        if (last <= _applyingIndex) return;
        var availableBytes = _options.LogMemoryBytes - _log.SizeBetween(Math.Max(AppliedIndex, _log.BaseIndex), _applyingIndex);
        if (availableBytes <= 0) return;
        _effects.Apply = _applyCursor.Take(_log, _applyingIndex + 1, last, availableBytes, _effects.LogReads);
        _applyingIndex += _effects.Apply.Length;
    }
}
