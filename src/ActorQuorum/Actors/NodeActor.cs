using ActorQuorum.Actors.Logs;
using ActorQuorum.Actors.Requests;
using ActorQuorum.Actors.Snapshots;
using ActorQuorum.Actors.Startup;
using ActorQuorum.Actors.Storage;
using ActorQuorum.Actors.Upgrades;
using ActorQuorum.Core.Raft;
using ActorQuorum.Files;
using ActorQuorum.Hosting;
using ActorQuorum.KeyValues;
using ActorQuorum.Metrics;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Runtime;
using Akka.Actor;

namespace ActorQuorum.Actors;

/// <summary>
/// Routes client requests to the local core, the local state machine or the leader, and answers each request exactly once.
/// Also publishes role and membership changes.
/// </summary>
internal sealed partial class NodeActor(
    NodeContext context, MemberId self, IPeers peers, NodeView view, RoleLog roles, PendingRequests pending, NodeTally tally,
    MemoryBudget memory, int turnLimit)
    : TurnActor(context.Environment, turnLimit)
{
    private readonly PendingRequests _pending = pending;
    private readonly MemoryBudget _memory = memory;
    private readonly RequestOutbox _outbox = new(peers, memory);
    private ShutdownReason? _shutdown;
    private long _lastTermWithLeader;

    public required LeaderlessLog Leaderless { get; init; }

    public required LevelRollout Levels { get; init; }

    /// <summary>Rejects invalid commands before they reach the log. Null if the state machine accepts all commands.</summary>
    public CommandValidator? Validate { get; init; }

    protected override void Handle(object message)
    {
        switch (message)
        {
            case ElectionTurn turn: OnElectionTurn(turn); break;
            case FromPeer(var from, var peerMessage): OnPeerMessage(from, peerMessage); break;
            case DiskCondition(var space): OnDiskCondition(space); break;
            case CommandsApplied(var commands): OnCommandsApplied(commands); break;
            case ApplyPaused: ResumeApplying(); break;
            case ViewReady ready: OnViewReady(ready); break;
            case StateInstalled installed: OnStateInstalled(installed); break;
            case LeasesChanged(var changes): OnLeasesChanged(changes); break;
            case ClientRequest(var request): Accept(request); break;
            case RequestCancelled(var request): _pending.Remove(request); break;
            case NodeTick: OnTick(); break;
            case StateHashed hashed: OnStateHashed(hashed); break;
            case PeerLost(var peer): OnPeerLost(peer); break;

            // Nothing to do: the transport can already reply to this peer, which becomes a member once it appears in the log.
            case UnknownPeerConnected: break;
            case MemberAnswered(var from): if (view.Core.Leader == self) Availability?.RecordContact(from, context.Now); break;
            case InspectNode(var inspection): inspection.AddNode(_pending); break;
            case SurveyMembers(var answer): BeginSurvey(answer); break;
            case HandOverLeadership(var successor): context.Election.Tell(new HandOver(successor)); break;
            case StopNode(var stopped, var reason): Stop(stopped, reason); break;
            default: Unhandled(message); break;
        }
    }

    protected override void EndTurn()
    {
        RouteReads();
        foreach (var unsent in _outbox.Flush())
            if (_pending.Find(unsent.RequestId) is { Stage: RequestStage.Forwarded } request)
                _pending.Defer(request);
    }

    private void OnElectionTurn(ElectionTurn turn)
    {
        var before = view.Core;
        UpdateMetrics(turn.Status);
        view.Core = turn.Status;
        if (turn.Membership?.Configuration is { } configuration) ApplyConfiguration(configuration);
        CheckProcessorsAsLeader(before, turn.Status);
        RestartLeaderCommands(before, turn.Status);
        if (turn.Status.Leader != before.Leader) RaiseLevel();
        foreach (var change in turn.RoleChanges)
        {
            roles.Write(change);
            tally.RecordRoleChange(change);
            _elections.Add(change, context.Now);
            view.Announce(change);
        }

        foreach (var accepted in turn.Accepted)
        {
            OnExpiryLogged(accepted);
            _compaction.Logged(accepted);
            _alarm.Logged(accepted);
            _leaseTimes.Logged(accepted);
            _pending.MarkLogged(accepted);
        }

        foreach (var refused in turn.Refused) OnRefused(refused);
        if (turn.Membership is { } membership) OnMembershipTurn(membership);
        foreach (var ready in turn.Reads) FetchView(ready);
        if (turn.Status.Leader != before.Leader && !turn.Status.Leader.IsNone) RetryQueries(turn.Status.Leader);
        if (CanRetryWaiting(turn, before.Leader) || (view.IsDetached && turn.Membership?.Configuration is not null)) RouteWaiting();
        StartLeases();
    }

    /// <summary>
    /// Retries queries that were forwarded to a former leader, which may never answer. Commands are not retried, because they may have
    /// taken effect.
    /// </summary>
    private void RetryQueries(MemberId leader)
    {
        foreach (var request in _pending.GetForwarded())
            if (request.IsQuery && request.ForwardedTo != leader)
                _pending.Defer(request);
    }

    private void UpdateMetrics(CoreStatus status)
    {
        tally.RecordCommitIndex(status.CommitIndex);
        if (status.Leader.IsNone || status.Term == _lastTermWithLeader) return;
        _lastTermWithLeader = status.Term;
        tally.LeaderChanges++;
    }

    /// <summary>
    /// Whether waiting requests can be retried now. Requests that the leader's own core refused during a leadership transfer must wait
    /// for the next tick, because retrying them immediately would cause a busy loop.
    /// </summary>
    private bool CanRetryWaiting(ElectionTurn turn, MemberId previousLeader)
    {
        var leader = turn.Status.Leader;
        return !leader.IsNone && (leader != previousLeader || (!turn.Refused.IsEmpty && leader != self));
    }

    private void RaiseLevel()
    {
        if (IsLeading && !Levels.IsComplete && Levels.Advance(MemberIds, view.Core.Term) is { } entry) context.Election.Tell(entry);
    }

    private void OnPeerMessage(MemberId from, PeerMessage message)
    {
        switch (message)
        {
            case Forward forward: AcceptForwarded(from, forward); break;
            case ForwardReply reply: OnForwardReply(from, reply); break;
            case RequestBatch(var forwards, var replies):
                foreach (var forward in forwards) AcceptForwarded(from, forward);
                foreach (var reply in replies) OnForwardReply(from, reply);
                break;
            case ProcessorsRequest(var number): peers.Send(from, new ProcessorsReply(number, Availability?.LocalProcessors ?? [])); break;
            case SpaceShortage: OnShortage(from); break;
            case DigestRequest request: OnDigestRequest(from, request); break;
            case DigestReply reply: OnDigestReply(from, reply); break;
            case DigestMismatch mismatch: OnDigestMismatch(from, mismatch); break;
            case ProcessorsReply reply: OnProcessorsReply(from, reply); break;
            case SummaryRequest(var number): peers.Send(from, new SummaryReply(number, Summarize())); break;
            case SummaryReply reply: OnSummaryReply(from, reply); break;

            // Ignore messages meant for another actor. A peer must not be able to crash this node by sending one.
            default: break;
        }
    }

    private void OnTick()
    {
        context.Clock.Tell(ClockMessage.NodeTicked);
        _outbox.Tick();
        if (context.AreSnapshotsBusy) context.Snapshots.Tell(SnapshotTick.Instance);

        // The StorageActor normally measures the disk and frees memory after each write. While writes are refused, trigger both here.
        if (view.DiskSpace != DiskSpace.Enough || IsMemoryLow) context.Storage.Tell(CheckSpace.Instance);
        if (context.IsMarkDue) context.Storage.Tell(MarkLog.Instance);
        DisconnectRemovedMembers();
        Levels.LogLevel();
        RaiseLevel();
        ExpireLeases();
        RecordLeaseTimes();
        CompactIfDue();
        WatchSpace();
        CheckStates();
        EndSurveys();
        Leaderless.Check(context.Now);
        foreach (var request in _pending.GetOverdue(context.Now)) FailOverdue(request);
        if (!view.Core.Leader.IsNone) RouteWaiting();
    }

    private void Stop(Action stopped, ShutdownReason reason)
    {
        RouteReads();
        _shutdown = reason;
        foreach (var request in _pending.All())
        {
            var hadNoEffect = request.Stage == RequestStage.Waiting || request.IsQuery;
            if (hadNoEffect) Fail(request, reason.Error, reason.Text);
            else Fail(request, QuorumError.OutcomeUnknown, reason.Unanswered);
        }

        _outbox.Flush();
        _outbox.DropWaiting();
        stopped();
    }

    /// <summary>
    /// Resumes applying entries after the other actors have run. A heartbeat passes through several Akka.Remote actors, and would
    /// otherwise wait for the StorageActor at each step.
    /// </summary>
    private void ResumeApplying()
    {
        if (EventLoop.Current is { } loop) loop.AfterPass(Resume);
        else Resume();

        void Resume() => context.Storage.Tell(ApplyMore.Instance);
    }
}
