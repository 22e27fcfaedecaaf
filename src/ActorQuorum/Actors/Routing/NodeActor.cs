using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Duties;
using ActorQuorum.Duties.Admission;
using ActorQuorum.Duties.Alarms;
using ActorQuorum.Duties.Compaction;
using ActorQuorum.Duties.Journals;
using ActorQuorum.Duties.Leases;
using ActorQuorum.Duties.Members;
using ActorQuorum.Duties.Upgrades;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using Akka.Actor;

namespace ActorQuorum.Actors.Routing;

/// <summary>
/// The front-end actor of a node. It passes client requests, including those forwarded by followers, to the <see cref="RequestRouter"/>. It
/// also hosts the node's background tasks (<see cref="IDuty"/>), such as lease expiry, automatic compaction and alarms, and notifies them
/// of ticks, role changes and peer messages.
/// </summary>
internal sealed class NodeActor : TurnActor
{
    private readonly ActorHost _context;
    private readonly PendingRequests _pending;
    private readonly DutyContext _dutyContext;
    private readonly IDuty[] _duties;
    private readonly RequestRouter _router;
    private readonly List<object> _forElection = [];
    private RequestInbox? _inbox;

    public NodeActor(ActorHost context, Replica node, PendingRequests pending)
        : base(context, node.Options.Limits.TurnMessages)
    {
        (_context, _pending) = (context, pending);
        _dutyContext = new(node, () => context.Now, SendDutyWork) { Clock = context.Time };
        var taskContext = _dutyContext;
        var space = new SpaceAlarms(taskContext);
        var repair = new StateRepair(taskContext);
        var admission = new WriteAdmission(taskContext);
        var leases = new LeaseKeeper(taskContext, () => space.HasRoom, admission);

        // The lease task comes after all other tasks that can hold back a request, because admitting a request changes its state.
        _duties =
        [
            new MemberLinks(taskContext),
            repair,
            new Withdrawal(taskContext),
            new LevelRollout(taskContext),
            new LateCopies(taskContext),
            admission,
            space,
            new ProcessorRollout(taskContext),
            leases,
            new AutoCompaction(taskContext),
            new StateChecks(taskContext, repair),
            new QuorumProblems(taskContext),
            new MemberDifferences(taskContext),
            new MachineProblems(taskContext),
            new CorruptionProblem(taskContext),
            new MemberSurveys(taskContext),
            new WriteExpiry(taskContext),
            new DescriptorWatch(taskContext, node.Descriptors),
            new HeapWatch(taskContext, context.Lifetime, pending.Memory),
            new JournalStamps(taskContext, space.Journals),
            new OlderLeaderCheck(taskContext),
        ];
        _router = new(context, node, pending, _duties, leases, _forElection);
    }

    protected override void Handle(object message)
    {
        switch (message)
        {
            case RequestInbox inbox: Accept(_inbox = inbox); break;
            case RequestCancelled(var request): _pending.Cancel(request); break;

            // This message only wakes the actor: EndTurn releases the commands that were waiting for the log write.
            case RoundEnded: break;
            case StateApplied applied: OnStateApplied(applied); break;
            case ElectionTurn turn: OnElectionTurn(turn); break;
            case FromPeer(var from, Forward forward): _router.Accept(from, forward); break;
            case FromPeer(var from, ForwardReply reply): OnReply(from, reply); break;
            case FromPeer(var from, RequestBatch(var forwards, var replies)):
                foreach (var forward in forwards) _router.Accept(from, forward);
                foreach (var reply in replies) OnReply(from, reply);
                break;
            case FromPeer:
                TellDuties(message);
                _router.RouteWaiting();
                break;
            case DutyMessage: TellDuties(message); break;
            case NodeTick: OnTick(); break;
            case PeerLost(var peer):
                _forElection.Add(new Unreachable(peer));
                TellDuties(message);
                _router.OnPeerLost(peer);
                break;

            // Nothing to do: the transport can already reply to this peer, which becomes a member once it appears in the log.
            case UnknownPeerConnected: break;
            case Inspection inspection: inspection.AddNode(_pending); break;
            case StopNode(var stopped, var reason):
                _router.Stop(reason);
                while (_inbox?.Take() is { } queued) _router.Accept(queued);
                stopped();
                break;
            default: Unhandled(message); break;
        }
    }

    protected override void EndTurn()
    {
        _router.Flush();
        if (_forElection.Count > 0) _context.Election.Tell(_forElection is [var only] ? only : new ElectionWork([.. _forElection]));
        _forElection.Clear();
    }

    protected override int CountItems(object message) => message is RequestInbox inbox ? Math.Max(1, inbox.Count) : 1;

    private static void TellAfterPass(IActorRef receiver, object message)
    {
        if (EventLoop.Current is { } loop) loop.AfterPass(() => receiver.Tell(message));
        else receiver.Tell(message);
    }

    /// <summary>
    /// Accepts as many requests as fit in this mailbox batch. The rest wait until the other actors have run and their messages are sent.
    /// </summary>
    private void Accept(RequestInbox inbox)
    {
        while (inbox.Take() is { } request)
        {
            if (!request.IsCancelled) _router.Accept(request);
            if (!TryExtendTurn()) break;
        }

        if (inbox.EndTaking()) TellAfterPass(Self, inbox);
    }

    private void OnReply(MemberId from, ForwardReply reply)
    {
        if (reply.RequestId == _dutyContext.Node.FirstNumber) TellDuties(new FromPeer(from, reply));
        else _router.OnReply(from, reply);
    }

    private void SendDutyWork(object work)
    {
        if (work is AwaitIndexes or MeasureSpace) _context.Storage.Tell(work);
        else if (work is HashState or SetStateAside) _context.Upkeep.Tell(work);
        else if (work is Request request) _router.Accept(request);
        else _forElection.Add(work);
    }

    private void TellDuties(object message)
    {
        foreach (var duty in _duties) duty.Handle(message);
    }

    private void OnTick()
    {
        _context.Clock.Tell(ClockMessage.NodeTicked);
        foreach (var duty in _duties) duty.Tick();
        _router.Tick();
    }

    private void OnElectionTurn(ElectionTurn turn)
    {
        var isElected = _dutyContext.Update(turn.Status);
        if (turn.Membership?.Configuration is { } configuration)
        {
            _dutyContext.Membership = configuration.Latest;
            _pending.MemberCount = _dutyContext.MemberIds.Count();
            TellDuties(configuration);
        }

        if (isElected) TellDuties(new Elected());
        foreach (var change in turn.RoleChanges) TellDuties(change);
        foreach (var refused in turn.Refused) _dutyContext.Continue(refused.RequestId, isRefused: true);
        _router.OnElectionTurn(turn);
    }

    private void OnStateApplied(StateApplied applied)
    {
        TellDuties(applied);
        foreach (var wait in applied.Waits)
        {
            if (wait.RequestId < 0) _dutyContext.Continue(wait.RequestId, isRefused: false);
            else _router.OnWaitEnded(wait);
        }

        foreach (var write in applied.OwnWrites) _router.OnOwnWriteApplied(write);
        if (applied.HasSkippedEntries) _router.OnEntriesSkipped();
        _router.RouteWaiting();
        if (!applied.IsPaused) return;

        // Resume after the other actors have run. A heartbeat passes through several Akka.Remote actors, and would otherwise wait for
        // the StorageActor at each step.
        TellAfterPass(_context.Storage, ApplyMore.Instance);
    }
}
