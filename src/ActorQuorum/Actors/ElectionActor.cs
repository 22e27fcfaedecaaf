using ActorQuorum.Actors.Election;
using ActorQuorum.Actors.Processors;
using ActorQuorum.Actors.Shared;
using ActorQuorum.BackgroundTasks;
using ActorQuorum.BackgroundTasks.Alarms;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Processors;
using Akka.Actor;

namespace ActorQuorum.Actors;

/// <summary>
/// The actor that drives the <see cref="RaftCore"/>, a state machine without I/O that implements both leader election and log replication.
/// </summary>
/// <remarks>
/// Like the <c>Ready</c> loop of etcd's raft library, it works in turns (batches of mailbox messages, see <see cref="TurnActor"/>):
/// <list type="number">
/// <item><see cref="Handle"/> feeds peer messages, proposals and ticks to the core.</item>
/// <item><see cref="EndTurn"/> publishes the core's status and sends its messages to the peers.</item>
/// <item>It then passes log writes and committed entries to the <see cref="StorageActor"/>, snapshot transfers to the
/// <see cref="MaintenanceActor"/>, and confirmed reads and rejected proposals to the <see cref="NodeActor"/>.</item>
/// </list>
/// </remarks>
internal sealed class ElectionActor(
    ActorHost host, Replica replica, RaftCore core, Func<bool> hasWaiters, HandlerThread? handlers = null)
    : TurnActor(host, replica.Options.Limits.TurnMessages)
{
    private readonly ReplicaView _view = replica.View;
    private readonly LimitOptions _limits = replica.Options.Limits;
    private readonly MemberHealthView _health = replica.Health;
    private readonly WritableElectionStatus _status = replica.ElectionStatus;
    private readonly WriteDeduplicator _deduplicator = replica.Store.Retries;
    private readonly ProcessorSet _processors = replica.Store.Handlers;
    private readonly IPeers _peers = replica.Peers;
    private readonly RevisionCheck _revisions = replica.Revisions;
    private readonly NodeMetrics _metrics = replica.Metrics;
    private readonly FirstCatchUp _catchUp = replica.CatchUp;
    private readonly RaftMessageLogger _messageLogger = new(replica.ElectionLogger, replica.View.Name, replica.View.NameOf);
    private readonly VoteEligibilityLogger _voteStatusLogger = new(replica.ElectionLogger, replica.View.Name, replica.View.NameOf);
    private readonly RoleChangeLogger _roleLogger = new(replica.ElectionLogger, replica.View.Name, replica.View.NameOf);
    private readonly StorageHealthMonitor _storageHealth = new(
        replica.View, replica.OriginStamp, replica.ReplaceDirectory, replica.Problems, replica.Logger);
    private readonly HeartbeatRevisionStamper _revisionStamper = new(replica.View, replica.Options.Election, replica.Revisions, core);
    private readonly ForeignClusterMonitor _foreignClusters = new(
        host, replica.View, replica.Options, replica.PermanentStop, replica.Problems, core);
    private readonly ForkGuard _forks = new(
        replica.View, replica.Options, replica.Snapshots, replica.Revisions, replica.PermanentStop, replica.Logger, core);
    private readonly MissedHistoryGuard _missedHistory = new(
        replica.View, replica.Options.DataDirectory, replica.BranchFile, replica.PermanentStop, replica.Logger, core);
    private readonly ReplicationLagMonitor _lag = new(replica.View, replica.Problems);
    private readonly FollowerDiskSpaceGuard _diskSpaceGuard = new(
        host, replica.View, replica.Options, replica.Health, replica.ElectionStatus, replica.Disk, replica.Peers, replica.Problems,
        replica.StorageLogger);
    private readonly LeaderEligibility _eligibility = new(replica.View, replica.Options.Election, replica.Health, replica.Disk);
    private readonly PriorityLeadershipTransfer _priorities = new(replica.View, replica.Options.Election, replica.ElectionLogger, core);
    private readonly DiscardCommandTracker _discardCommands = new(host, replica.View, replica.Storage.DiscardCommands, core);
    private readonly EntryReader _reader = new(host, replica.View, replica.Options.Limits, replica.Log, replica.StorageLogger);
    private readonly PauseMonitor _pauses = new(
        replica.Options.Election.Heartbeat / ClockActor.TicksPerHeartbeat, replica.Options.Election.Timeout, replica.GetCollectorPauses,
        replica.Metrics.LoopDelaySeconds, replica.Metrics.CollectorPauseSeconds);

    private readonly HashSet<MemberId> _sendingSnapshotsTo = [];

    /// <summary>Whether the core was offered a received snapshot in this turn, so that the receiver awaits its decision.</summary>
    private bool _hasSnapshotArrived;
    private bool _hasHadLeader;
    private long _lastSentToApply;

    /// <summary>
    /// The current time, minus the time for which the timer deliberately skipped ticks on an idle node, so that this sleep does not count
    /// as a process pause.
    /// </summary>
    private TimeSpan TickedTime => Host.Now - Host.SkippedTime;

    /// <summary>Tests whether the network latency to a member is low or unknown.</summary>
    private Func<MemberId, bool> IsNear =>
        field ??= member => !(_metrics.FindPeer(member)?.MinRoundTrip >= GroupCommitGate.DistantRoundTrip);

    /// <summary>
    /// Holds proposals back while processors (the user's command handlers) run on the leader. Null if the node has no handler thread.
    /// </summary>
    private ProcessorGate? Gate => handlers is null ? null
        : field ??= new(Host, _view, _limits, _deduplicator, _processors, core, handlers, Append);

    protected override void Handle(object message)
    {
        // Tell the core how far the state machine has applied. The index is capped at the last entry that the core handed out, because an
        // installed snapshot can move the state machine further before the core has learned of that installation.
        var applied = Math.Min(_view.State.AppliedIndex, _lastSentToApply);
        if (applied > core.AppliedIndex) Step(new Applied(applied));
        switch (message)
        {
            case Received received: OnReceived(received); break;
            case FromForeignNode foreign:
                _missedHistory.OnRejected(foreign);
                _foreignClusters.OnRejected(foreign);
                break;
            case ElectionWork(var messages):
                foreach (var each in messages)
                {
                    Handle(each);
                    TryExtendTurn();
                }

                break;
            case Tick tick: OnTick(tick); break;
            case HandOver handOver:
                // HandOver requests a leadership transfer. If this leader is healthy, it declines to lead for a while, because otherwise a
                // high election priority would bring the leadership straight back.
                if (core.Role == Role.Leader && _health.DrainCause is null) _eligibility.Resign(Host.Now);
                Step(handOver);
                break;
            case Unreachable unreachable:
                _priorities.OnConnectionLost(unreachable.Peer);
                Step(unreachable);
                break;
            case EntriesRead read:
                _reader.OnRead();
                Step(read);
                break;
            case Propose propose when Gate is { } gate: gate.Add(propose); break;
            case Propose propose: Append(propose); break;
            case ProcessorEvaluation evaluation: Gate!.OnEvaluated(evaluation); break;
            case ProcessorBatchLinger linger: linger.OnTimer(); break;
            case WaiterAdded: break; // It only causes a turn, at whose end the core asks for a commit notice.
            case RaftInput input: Step(input); break;
            case RepairMember repair: Repair(repair); break;
            case Inspection inspection: inspection.AddElection(core, Host.Now); break;
            default: Unhandled(message); break;
        }
    }

    protected override void EndTurn()
    {
        Gate?.Continue();
        core.HasWaiters = hasWaiters();
        var effects = core.EndTurn();
        Gate?.MoveRejectionsTo(effects.Refused);
        var before = _view.Core;

        // Publish the new term before sending any message. A read that this node forwards carries the published term as evidence of who
        // leads, so that term must never be older than a vote that the node has already sent.
        var status = Publish(effects);
        _messageLogger.Sent(effects);
        _diskSpaceGuard.EndTurn(status.LastIndex);
        _forks.EndTurn(effects);
        _missedHistory.EndTurn();

        // The leader writes to disk in parallel with its followers. Only messages that depend on the write wait for it.
        foreach (var message in effects.Messages) Send(message);
        if (effects.Persist is { } persist) Host.Storage.Tell(new PersistWork(persist, [.. effects.Accepted]));
        _discardCommands.EndTurn(effects);
        if (effects.Apply is [.., var last])
        {
            _lastSentToApply = last.Index;
            Host.Storage.Tell(new ApplyWork(effects.Apply));
        }

        foreach (var read in effects.LogReads) _reader.Add(read);
        SendToMaintenanceActor(effects);
        SendToNodeActor(effects, before, status);
        foreach (var change in effects.RoleChanges)
        {
            // Do not blame a process pause for the first election, because a starting node pauses often.
            _roleLogger.Write(change, _hasHadLeader ? _pauses.Describe(TickedTime) : null);
            _hasHadLeader |= !change.Leader.IsNone;
            _priorities.OnRoleChange(change);
            _lag.OnLeaderChanged();
            _metrics.RecordRoleChange(change);
            _status.NotifyRoleChanged(change);
        }

        core.BeginTurn();
    }

    private void Step(RaftInput input)
    {
        _forks.Check(input);
        core.Step(Host.Now, input);
        _hasSnapshotArrived |= input is SnapshotArrived;
    }

    private void Append(Propose propose) => Step(_discardCommands.Admit(propose));

    private void OnReceived(Received input)
    {
        if (input.Message is AppendEntries append)
        {
            if (append.Term >= core.Term) _catchUp.OnAppendEntries(append.CommitIndex);
            if (!_diskSpaceGuard.Accepts(append, core.Log.LastIndex, Host.Now)) return;
        }

        _messageLogger.Received(input.Message);
        _missedHistory.OnAccepted(input.Message);
        _foreignClusters.OnAccepted(input.Message);
        if (input.Message is HeartbeatReply reply)
        {
            _metrics.FindPeer(reply.From)?.HeartbeatAcknowledged(reply.Round, Host.Now, _metrics.RoundTripSeconds);

            // The NodeActor needs to know which members are alive only if this node has processors to roll out.
            if (core.Role == Role.Leader && !_processors.Names.IsEmpty) Host.Node.Tell(new MemberResponded(reply.From));
            _storageHealth.OnFollowerStatus(reply.From, reply.HealthIssue);
        }

        // Only regular heartbeats update the health and priority state. A commit notice is an extra heartbeat that just announces a new
        // commit index.
        else if (input.Message is Heartbeat { Round: not Heartbeat.CommitNotice } heartbeat && heartbeat.Term >= core.Term)
        {
            core.IsNodeFit = _eligibility.Check(core.CommitIndex, core.AppliedIndex, Host.Now);
            _priorities.OnLeaderHeard(heartbeat, Host.Now);
        }

        Step(input);

        // Detect divergence: at the same log index, this node must have the same store revision as the leader.
        if (input.Message is Heartbeat { Applied: { } applied, From: var from } && from == core.Leader)
        {
            _revisions.Compare(from, applied.Index, applied.Revision, isLeader: true);
            _lag.OnLeaderApplied(applied.Index);
        }
    }

    private void OnTick(Tick tick)
    {
        Host.Clock.Tell(ClockMessage.ElectionTicked);
        _pauses.OnTick(TickedTime);
        Step(tick);
        handlers?.Tick();
        if (_priorities.Tick(Host.Now) is { } handOver) Step(handOver);
        _voteStatusLogger.Check(core, Host.Now);
        _storageHealth.Check(core, Host.Now);
        _foreignClusters.Tick();
        _lag.Check(core.CommitIndex, core.Followers, Host.Now);
        Host.IsQuorumFar = core.Role == Role.Leader && !core.Membership.IsQuorum(IsNear);
    }

    private CoreStatus Publish(Effects effects)
    {
        var status = _status.Core = _view.Core.Update(core);
        if (effects.Configuration is { } configuration) _status.ApplyConfiguration(configuration);
        Host.CoreDueAt = core.NextDeadline;
        Host.HasDeclinedCommitNotice = core.HasDeclinedCommitNotice;
        _metrics.RecordStatus(status.Term, status.Leader, status.CommitIndex);
        return status;
    }

    private void Send(RaftMessage message)
    {
        var peer = _metrics.FindPeer(message.To);
        if (message is Heartbeat heartbeat)
        {
            var now = Host.Now;
            peer?.HeartbeatSent(heartbeat.Round, now);
            message = _revisionStamper.AddTo(heartbeat, now);
        }

        var wasSent = _peers.Send(message);
        peer?.RecordSend(wasSent);
    }

    /// <summary>
    /// Orders a member whose state hash differs from the majority's to replace its state. The order is sent only if all voters are healthy,
    /// because one of the voters with the correct state may have crashed since it reported its hash.
    /// </summary>
    private void Repair(RepairMember repair)
    {
        if (core.AreAllVotersHealthy(Host.Now)) _peers.Send(repair.Member, new DigestMismatch(repair.CheckNumber));
    }

    private void SendToMaintenanceActor(Effects effects)
    {
        // Cancel obsolete transfers before starting new ones, because a follower can receive only one snapshot at a time.
        if (_sendingSnapshotsTo.Count > 0) _sendingSnapshotsTo.RemoveWhere(TryCancelSnapshotTransfer);
        foreach (var to in effects.SnapshotRequests)
        {
            _sendingSnapshotsTo.Add(to);
            var follower = core.Followers.First(follower => follower.Id == to);
            Host.Maintenance.Tell(new SendSnapshot(to, core.Term, follower.SnapshotIndex, follower.OutgrewRetention));
        }

        if (!_hasSnapshotArrived) return;
        _hasSnapshotArrived = false;
        Host.Maintenance.Tell(new SnapshotDecided(effects.InstallSnapshot));
    }

    /// <summary>Cancels a transfer if this node lost leadership, or if the follower caught up or was removed.</summary>
    private bool TryCancelSnapshotTransfer(MemberId to)
    {
        foreach (var follower in core.Followers)
            if (follower.Id == to && follower.IsSnapshotting)
                return false;
        Host.Maintenance.Tell(new CancelSnapshotTransfer(to));
        return true;
    }

    /// <summary>
    /// Sends the turn's results to the <see cref="NodeActor"/>, unless the turn changed nothing that concerns requests, membership or
    /// leadership.
    /// </summary>
    private void SendToNodeActor(Effects effects, CoreStatus before, CoreStatus status)
    {
        var membership = effects.ChangesDone.Count == 0 && effects.ChangesRefused.Count == 0 && effects.Configuration is null
            ? null
            : new MembershipTurn([.. effects.ChangesDone], [.. effects.ChangesRefused], effects.Configuration);
        if (membership is null && effects.Refused.Count == 0 && effects.Reads.Count == 0 && effects.RoleChanges.Count == 0
            && (status.Role, status.Term, status.Leader) == (before.Role, before.Term, before.Leader))
            return;
        Host.Node.Tell(
            new ElectionTurn([.. effects.Refused], [.. effects.Reads], [.. effects.RoleChanges], status) { Membership = membership });
    }
}
