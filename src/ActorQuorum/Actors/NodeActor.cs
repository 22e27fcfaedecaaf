using ActorQuorum.Actors.Routing;
using ActorQuorum.Actors.Shared;
using ActorQuorum.BackgroundTasks;
using ActorQuorum.BackgroundTasks.Admission;
using ActorQuorum.BackgroundTasks.Alarms;
using ActorQuorum.BackgroundTasks.Compaction;
using ActorQuorum.BackgroundTasks.Journals;
using ActorQuorum.BackgroundTasks.Leases;
using ActorQuorum.BackgroundTasks.Members;
using ActorQuorum.BackgroundTasks.Upgrades;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using Akka.Actor;

namespace ActorQuorum.Actors;

/// <summary>
/// The front-end actor of a node. It passes client requests, including those forwarded by followers, to the <see cref="RequestRouter"/>. It
/// also hosts the node's background tasks (<see cref="IBackgroundTask"/>), such as lease expiry, automatic compaction and alarms, and
/// notifies them of ticks, role changes and peer messages.
/// </summary>
internal sealed class NodeActor : TurnActor
{
    private readonly PendingRequests _pending;
    private readonly BackgroundTaskContext _taskContext;
    private readonly IBackgroundTask[] _backgroundTasks;
    private readonly RequestRouter _router;
    private readonly List<object> _electionOutbox = [];
    private RequestInbox? _inbox;

    public NodeActor(ActorHost host, Replica replica, PendingRequests pending)
        : base(host, replica.Options.Limits.TurnMessages)
    {
        _pending = pending;
        BackgroundTaskContext context = new(replica.View, () => host.Now, DispatchTaskWork)
        {
            Clock = host.Time, PreviousLevel = replica.Store.Commands.PreviousLevel,
        };
        _taskContext = context;
        SpaceAlarms space = new(
            context, replica.Options.Log, replica.Health, replica.Disk, replica.Peers, replica.Problems, replica.StorageLogger);
        StateRepair repair = new(
            context, replica.ServiceStatus, replica.Store.Watches, replica.Snapshots, replica.Peers, replica.Revisions, replica.Repair,
            replica.Problems, replica.StorageLogger);
        WriteAdmission backpressure = new(
            context, replica.Options, replica.Health, replica.ServiceStatus, replica.Disk, replica.Peers,
            replica.MaxMemtableBytes, replica.Problems, replica.Metrics);
        LeaseManager leases = new(context, replica.Options.Limits, replica.Metrics, () => space.HasSpace, backpressure);
        FeatureLevelRollout featureLevels = new(context, replica.Health, replica.Store.Commands, replica.Logger);
        ProcessorRollout processors = new(context, replica.Options.Election, replica.Store.Processors, replica.Peers, replica.Logger);
        JournalCommandStamper journals = new(context, replica.Peers, space.Journals);
        MemoryMonitor memory = new(
            context, replica.Options, replica.Store.Limits, () => replica.Store.DeferredIndexBytes, replica.View.Values, replica.Memory,
            replica.Problems, host.Lifetime);
        memory.ReleaseOnTermination(pending.Memory);

        // The first check that objects decides. The lease manager updates its own state when it admits a request, so no later check may
        // delay a request about leases.
        IAdmissionCheck[] admissionChecks =
        [
            new MemberFitnessCheck(replica.View, replica.Health),
            featureLevels,
            new DuplicateJournalWriteFilter(context, replica.Store.Retries),
            backpressure,
            space,
            processors,
            leases,
            journals,
        ];
        _router = new(
            host, replica.View, replica.Options, replica.Health, replica.Store.Commands, replica.Store.Retries, replica.Memory,
            replica.Peers, replica.Revisions, replica.Metrics, pending, admissionChecks, journals.Stamp, leases, _electionOutbox);
        _backgroundTasks =
        [
            new MemberConnectionManager(context, replica.Options, replica.Peers, replica.Metrics, replica.Logger),
            repair,
            new UnhealthyMemberDrainer(
                context, replica.Options.Election, replica.Health, replica.ServiceStatus, replica.Disk, replica.Problems),
            featureLevels,
            backpressure,
            space,
            processors,
            leases,
            new AutoCompaction(context, replica.Options, replica.Health, () => replica.Store.Gaps, replica.Disk),
            new CorruptionChecker(
                context, replica.Options, replica.Store.Processors, replica.Storage.Checks, replica.Peers, replica.StorageLogger, repair),
            new ReplacementMonitor(context, replica.Options, replica.Peers, replica.PermanentStop),
            new ReplayingLeaderTransfer(context, replica.Options.Election, replica.Health),
            new AvailabilityMonitor(
                context, replica.Options.Election, replica.Health, replica.ServiceStatus, replica.Peers, replica.RemovalMarker,
                replica.Problems),
            new ClockAndVersionMonitor(context, replica.Health, replica.Problems),
            new MachineProblems(context, replica.Disk, replica.Descriptors, replica.Problems),
            new CorruptionProblem(context, replica.Problems),
            new MemberStatusPoller(
                context, replica.Health, replica.Disk, replica.Peers, replica.Revisions, replica.Problems, replica.Metrics,
                replica.RecentFlushes),
            new DeduplicationExpiry(context, replica.Options.Limits),
            new FileDescriptorMonitor(context, replica.Problems, replica.Descriptors),
            memory,
            journals,
        ];
    }

    protected override void Handle(object message)
    {
        switch (message)
        {
            case RequestInbox inbox: Accept(_inbox = inbox); break;
            case RequestCancelled(var request): _pending.Cancel(request); break;

            // This message only wakes the actor: EndTurn releases the commands that were waiting for the log write.
            case LogWriteCompleted: break;
            case StateApplied applied: OnStateApplied(applied); break;
            case ElectionTurn turn: OnElectionTurn(turn); break;
            case FromPeer(var from, Forward forward): _router.Accept(from, forward); break;
            case FromPeer(var from, ForwardReply reply): _router.OnReply(from, reply); break;
            case FromPeer(var from, RequestBatch(var forwards, var replies)):
                foreach (var forward in forwards) _router.Accept(from, forward);
                foreach (var reply in replies) _router.OnReply(from, reply);
                break;
            case FromPeer:
                NotifyBackgroundTasks(message);
                _router.RouteWaiting();
                break;
            case BackgroundTaskEvent: NotifyBackgroundTasks(message); break;
            case NodeTick: OnTick(); break;
            case PeerLost(var peer):
                _electionOutbox.Add(new Unreachable(peer));
                NotifyBackgroundTasks(message);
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
        if (_electionOutbox.Count > 0) Host.Election.Tell(_electionOutbox is [var only] ? only : new ElectionWork([.. _electionOutbox]));
        _electionOutbox.Clear();
        if (_pending.Count > 0) Host.OnWaiterAdded();
    }

    protected override int CountItems(object message) => message is RequestInbox inbox ? Math.Max(1, inbox.Count) : 1;

    /// <summary>Sends the message after the event loop's current pass, in which every other ready actor runs once.</summary>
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

        // If requests remain, schedule another batch.
        if (inbox.EndTaking()) TellAfterPass(Self, inbox);
    }

    /// <summary>Passes a message from a background task to the actor that handles it.</summary>
    private void DispatchTaskWork(object work)
    {
        if (work is AwaitIndexes or MeasureSpace) Host.Storage.Tell(work);
        else if (work is HashState or SetStateAside) Host.Maintenance.Tell(work);
        else if (work is PollMemberStatus) NotifyBackgroundTasks(work);
        else if (work is Request request) _router.Accept(request);
        else _electionOutbox.Add(work);
    }

    private void NotifyBackgroundTasks(object message)
    {
        foreach (var task in _backgroundTasks) task.Handle(message);
    }

    private void OnTick()
    {
        Host.Clock.Tell(ClockMessage.NodeTicked);
        foreach (var task in _backgroundTasks) task.Tick();
        _router.Tick();
    }

    private void OnElectionTurn(ElectionTurn turn)
    {
        var isElected = _taskContext.Update(turn.Status);
        if (turn.Membership?.Configuration is { } configuration)
        {
            _taskContext.Membership = configuration.Latest;
            _pending.MemberCount = _taskContext.MemberIds.Count();
            NotifyBackgroundTasks(configuration);
        }

        if (isElected) NotifyBackgroundTasks(new Elected());
        foreach (var change in turn.RoleChanges) NotifyBackgroundTasks(change);
        foreach (var rejected in turn.Rejected) _taskContext.Continue(rejected.RequestId, isRejected: true);
        _router.OnElectionTurn(turn);
    }

    private void OnStateApplied(StateApplied applied)
    {
        NotifyBackgroundTasks(applied);
        foreach (var wait in applied.Waits)
        {
            // Negative IDs belong to background tasks, and the others to client requests.
            if (wait.RequestId < 0) _taskContext.Continue(wait.RequestId, isRejected: false);
            else _router.OnWaitEnded(wait);
        }

        foreach (var write in applied.OwnWrites) _router.OnOwnWriteApplied(write);
        if (applied.HasSkippedEntries) _router.OnEntriesSkipped();
        _router.RouteWaiting();
        if (!applied.IsPaused) return;

        // The StorageActor has paused applying entries to let the other actors run, so tell it to resume after they have. Without this
        // pause, a heartbeat would wait for the StorageActor at each of the several Akka.Remote actors that it passes through.
        TellAfterPass(Host.Storage, ApplyMore.Instance);
    }
}
