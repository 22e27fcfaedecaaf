using ActorQuorum.Actors.Processors;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Duties;
using ActorQuorum.Duties.Alarms;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using Akka.Actor;

namespace ActorQuorum.Actors.Election;

/// <summary>
/// The actor that drives the <see cref="RaftCore"/>, a state machine without I/O that implements both leader election and log replication.
/// </summary>
/// <remarks>
/// Like the <c>Ready</c> loop of etcd's raft library, it works in turns (batches of mailbox messages, see <see cref="TurnActor"/>):
/// <list type="number">
/// <item><see cref="Handle"/> feeds peer messages, proposals and ticks to the core.</item>
/// <item><see cref="EndTurn"/> publishes the core's status and sends its messages to the peers.</item>
/// <item>It then passes log writes and committed entries to the <see cref="StorageActor"/>, snapshot transfers to the
/// <see cref="UpkeepActor"/>, and confirmed reads and rejected proposals to the <see cref="NodeActor"/>.</item>
/// </list>
/// </remarks>
internal sealed class ElectionActor(ActorHost context, Replica node, RaftCore core, HandlerThread? handlers = null)
    : TurnActor(context, node.Options.Limits.TurnMessages)
{
    private readonly ActorHost _context = context;
    private readonly MessageLog _messages = new(node.ElectionLogger, node.Name, node.NameOf);
    private readonly IdentityLog _identity = new(node.ElectionLogger, node.Name, node.NameOf);
    private readonly RoleLog _roles = new(node.ElectionLogger, node.Name, node.NameOf);
    private readonly TroubleWatch _troubles = new(node);
    private readonly HeartbeatMarks _marks = new(node, core);
    private readonly ClaimWatch _claims = new(context, node, core);
    private readonly ForkGuard _forks = new(node, core);
    private readonly LagWatch _lag = new(node);
    private readonly LogRoom _room = new(context, node);
    private readonly LeaderFitness _fitness = new(node);
    private readonly PriorityHandOver _priorities = new(node, core);
    private readonly GiveUpTracker _giveUps = new(context, node, core);
    private readonly EntryReader _reader = new(context, node);
    private readonly PauseWatch _pauses = new(
        node.Options.Election.Heartbeat / ClockActor.TicksPerHeartbeat, node.Options.Election.Timeout, node.GetCollectorPauses,
        node.Tally.LoopDelaySeconds, node.Tally.CollectorPauseSeconds);

    private readonly HashSet<MemberId> _sendingSnapshotsTo = [];
    private bool _hasSnapshotArrived;
    private bool _hasHadLeader;
    private long _lastSentToApply;

    /// <summary>The current time minus the skipped ticks, so that an idle node's sleep does not count as a pause.</summary>
    private TimeSpan TickedTime => _context.Now - _context.SkippedTime;

    /// <summary>Tests whether the network latency to a member is low or unknown.</summary>
    private Func<MemberId, bool> IsNear => field ??= member => !(node.Tally.FindPeer(member)?.Distance >= Round.FarTime);

    private ProcessorGate? Gate => handlers is null ? null : field ??= new(_context, node, core, handlers, Append);

    protected override void Handle(object message)
    {
        // The published applied index can be ahead because of an installed snapshot that the core has not been notified of yet.
        var applied = Math.Min(node.View.State.AppliedIndex, _lastSentToApply);
        if (applied > core.AppliedIndex) Step(new Applied(applied));
        switch (message)
        {
            case Received received: OnReceived(received); break;
            case FromStranger stranger: _claims.OnRefused(stranger); break;
            case ElectionWork(var messages):
                foreach (var each in messages)
                {
                    Handle(each);
                    TryExtendTurn();
                }

                break;
            case Tick tick: OnTick(tick); break;
            case HandOver handOver:
                if (core.Role == Role.Leader && node.View.Problems.Unfitness is null) _fitness.Resign(_context.Now);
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
            case Evaluation evaluation: Gate!.OnEvaluated(evaluation); break;
            case ReturningCallers callers: callers.OnTimer(); break;
            case RaftInput input: Step(input); break;
            case RepairMember repair: Repair(repair); break;
            case Inspection inspection: inspection.AddElection(core, _context.Now); break;
            default: Unhandled(message); break;
        }
    }

    protected override void EndTurn()
    {
        Gate?.Continue();
        var effects = core.EndTurn();
        Gate?.MoveRefusalsTo(effects.Refused);
        var before = node.View.Core;

        // Publish the status before sending anything, because a forwarded read must never carry an older term than a vote already sent.
        var status = Publish(effects);
        _messages.Sent(effects);
        _room.EndTurn(status.LastIndex);
        _forks.EndTurn(effects);

        // The leader writes to disk in parallel with its followers. Only messages that depend on the write wait for it.
        foreach (var message in effects.Messages) Send(message);
        if (effects.Persist is { } persist) _context.Storage.Tell(new PersistWork(persist, [.. effects.Accepted]));
        _giveUps.EndTurn(effects);
        if (effects.Apply is [.., var last])
        {
            _lastSentToApply = last.Index;
            _context.Storage.Tell(new ApplyWork(effects.Apply));
        }

        foreach (var read in effects.LogReads) _reader.Add(read);
        SendToUpkeepActor(effects);
        SendToNodeActor(effects, before, status);
        foreach (var change in effects.RoleChanges)
        {
            // Do not blame a process pause for the first election, because a starting node pauses often.
            _roles.Write(change, _hasHadLeader ? _pauses.Describe(TickedTime) : null);
            _hasHadLeader |= !change.Leader.IsNone;
            _priorities.OnRoleChange(change);
            node.Tally.RecordRoleChange(change);
            node.View.Announce(change);
        }

        core.BeginTurn();
    }

    private void Step(RaftInput input)
    {
        _forks.Check(input);
        core.Step(_context.Now, input);
        _hasSnapshotArrived |= input is SnapshotArrived;
    }

    private void Append(Propose propose) => Step(_giveUps.Admit(propose));

    private void OnReceived(Received input)
    {
        if (input.Message is AppendEntries append && !_room.Accepts(append, core.Log.LastIndex, _context.Now)) return;
        _messages.Received(input.Message);
        _claims.OnAccepted(input.Message);
        if (input.Message is HeartbeatReply reply)
        {
            node.Tally.FindPeer(reply.From)?.HeartbeatAnswered(reply.Round, _context.Now, node.Tally.RoundTripSeconds);
            if (core.Role == Role.Leader && !node.Store.Processors.IsEmpty) _context.Node.Tell(new MemberAnswered(reply.From));
            _troubles.Report(reply.From, reply.Trouble);
        }
        else if (input.Message is Heartbeat { Round: not Heartbeat.CommitNotice } heartbeat && heartbeat.Term >= core.Term)
        {
            core.IsNodeFit = _fitness.Check(core.CommitIndex, core.AppliedIndex, _context.Now);
            _priorities.OnLeaderHeard(heartbeat, _context.Now);
        }

        Step(input);
        if (input.Message is Heartbeat { Applied: { } mark, From: var from } && from == core.Leader)
            node.Revisions.Compare(from, mark.Index, mark.Revision, isLeader: true);
    }

    private void OnTick(Tick tick)
    {
        _context.Clock.Tell(ClockMessage.ElectionTicked);
        _pauses.OnTick(TickedTime);
        Step(tick);
        handlers?.Tick();
        if (_priorities.Tick(_context.Now) is { } handOver) Step(handOver);
        _identity.Check(core, _context.Now);
        _troubles.Check(core, _context.Now);
        _claims.Tick();
        _lag.Check(core.CommitIndex, core.Followers, _context.Now);
        _context.IsQuorumFar = core.Role == Role.Leader && !core.Membership.IsQuorum(IsNear);
    }

    private CoreStatus Publish(Effects effects)
    {
        var status = node.View.Core = node.View.Core.Update(core);
        if (effects.Configuration is { } configuration) node.View.ApplyConfiguration(configuration);
        _context.CoreDueAt = core.NextDeadline;
        node.Tally.RecordStatus(status.Term, status.Leader, status.CommitIndex);
        return status;
    }

    private void Send(RaftMessage message)
    {
        var peer = node.Tally.FindPeer(message.To);
        if (message is Heartbeat heartbeat)
        {
            var now = _context.Now;
            peer?.HeartbeatSent(heartbeat.Round, now);
            message = _marks.AddTo(heartbeat, now);
        }
        else if (message is RequestVote request)
        {
            message = request with { RestartId = node.Peers.GetRestartId(request.To, core.Membership) };
        }

        var wasSent = node.Peers.Send(message);
        peer?.RecordSend(wasSent);
    }

    /// <summary>
    /// Orders a diverged member to repair its state, but only if all voters are healthy. A voter may have crashed since reporting its hash.
    /// </summary>
    private void Repair(RepairMember repair)
    {
        if (core.AreAllVotersHealthy(_context.Now)) node.Peers.Send(repair.Member, new DigestMismatch(repair.CheckNumber));
    }

    private void SendToUpkeepActor(Effects effects)
    {
        // Cancel obsolete transfers before starting new ones, because a follower can receive only one snapshot at a time.
        if (_sendingSnapshotsTo.Count > 0) _sendingSnapshotsTo.RemoveWhere(TryWithdrawSnapshot);
        foreach (var to in effects.SnapshotRequests)
        {
            _sendingSnapshotsTo.Add(to);
            var follower = core.Followers.First(follower => follower.Id == to);
            _context.Upkeep.Tell(new SendSnapshot(to, core.Term, follower.SnapshotIndex, follower.OutgrewRetention));
        }

        if (!_hasSnapshotArrived) return;
        _hasSnapshotArrived = false;
        _context.Upkeep.Tell(new SnapshotDecided(effects.InstallSnapshot));
    }

    /// <summary>Cancels a transfer if this node lost leadership, or if the follower caught up or was removed.</summary>
    private bool TryWithdrawSnapshot(MemberId to)
    {
        foreach (var follower in core.Followers)
            if (follower.Id == to && follower.IsSnapshotting)
                return false;
        _context.Upkeep.Tell(new WithdrawSnapshot(to));
        return true;
    }

    private void SendToNodeActor(Effects effects, CoreStatus before, CoreStatus status)
    {
        var membership = effects.ChangesDone.Count == 0 && effects.ChangesRefused.Count == 0 && effects.Configuration is null
            ? null
            : new MembershipTurn([.. effects.ChangesDone], [.. effects.ChangesRefused], effects.Configuration);
        if (membership is null && effects.Refused.Count == 0 && effects.Reads.Count == 0 && effects.RoleChanges.Count == 0
            && (status.Role, status.Term, status.Leader) == (before.Role, before.Term, before.Leader))
            return;
        _context.Node.Tell(
            new ElectionTurn([.. effects.Refused], [.. effects.Reads], [.. effects.RoleChanges], status) { Membership = membership });
    }
}
