using ActorQuorum.Actors;
using ActorQuorum.Actors.Processors;
using ActorQuorum.Actors.Shared;
using ActorQuorum.BackgroundTasks.Members;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using Akka.Actor;

namespace ActorQuorum.Node.Instances;

/// <summary>
/// Creates the five actors of a Raft node, and lets code outside the actor system send them messages. Both production and the simulator
/// assemble the actors here.
/// </summary>
/// <remarks>
/// The NodeActor routes requests and runs the background tasks, the ElectionActor drives the Raft core, the StorageActor writes and applies
/// the log, the <see cref="MaintenanceActor"/> takes snapshots and maintains the files, and the ClockActor distributes timer ticks.
/// </remarks>
internal sealed class RaftActors
{
    private readonly RequestInbox _inbox = new();
    private readonly RequestBatchingDelay _delay;
    private readonly ITimer _timer;

    public RaftActors(ActorHost context, Replica node)
    {
        (Context, Replica) = (context, node);
        foreach (var peer in node.View.Members.Where(member => member.Id != node.Self)) node.Metrics.AddPeer(peer.Id, peer.Name);
        Core = new(node.ToRaftOptions(context.Time), node.Storage.Durable, context.Now);
        node.View.Core = CoreStatus.From(Core);
        Pending = new(node);
        Handlers = node.Store.Processors.IsEmpty ? null : new(context, node);
        _delay = new(() => context.Node.Tell(_inbox), TimeProvider.System, () => ThreadPool.PendingWorkItemCount > 0);
        context.Node = context.Start("node", () => new NodeActor(context, node, Pending));
        context.Storage = context.Start("storage", () => new StorageActor(context, node, Handlers));
        context.Maintenance = context.Start("snapshots", () => new MaintenanceActor(context, node));
        context.Election = context.Start("election", () => new ElectionActor(context, node, Core, Handlers));
        context.Clock = context.Start("clock", () => new ClockActor(context));

        // Start the timer last. The actors send nothing before the first tick, so all actor references are set before they are used.
        var ticks = new IdleTickSkipper(context, node, Pending);
        _timer = context.Time.CreateTimer(static ticks => ((IdleTickSkipper)ticks!).OnTimer(), ticks, ticks.Period, ticks.Period);
    }

    public ActorHost Context { get; }

    public Replica Replica { get; }

    public ReplicaView View => Replica.View;

    /// <summary>The Raft core. It is not thread-safe, so only the single-threaded simulator may read it.</summary>
    public RaftCore Core { get; }

    /// <summary>Owned by the NodeActor. Other threads may only read the counts.</summary>
    public PendingRequests Pending { get; }

    /// <summary>
    /// The thread that runs processors (user-defined command handlers), or null if the node has none. Dispose it after the actors have
    /// terminated.
    /// </summary>
    public HandlerThread? Handlers { get; }

    public int QueuedRequests => _inbox.Count;

    public void Submit(Request request, bool isFromServer = false)
    {
        // Add returns false if the NodeActor is already due to be woken for an earlier request.
        if (!_inbox.Add(request)) return;
        if (isFromServer) _delay.Begin();
        else Context.Node.Tell(_inbox);
    }

    public void Cancel(Request request) => Context.Node.Tell(new RequestCancelled(request));

    /// <summary>Collects debug information. The StorageActor invokes the callback, unless the node stops first.</summary>
    public void Inspect(Action<DebugReport> onCompleted) => new Inspection(Context, Replica, onCompleted).Begin();

    public void PollMembers(Action<ClusterStatusPoll> onCompleted) => Context.Node.Tell(new PollMemberStatus(onCompleted));

    /// <summary>Transfers leadership, by default to the follower with the highest priority and the most entries.</summary>
    public void HandOver(MemberId successor = default) => Context.Election.Tell(new HandOver(successor));

    /// <summary>The first step of a shutdown. The timer would otherwise keep the node and its log from being garbage-collected.</summary>
    public void StopClock()
    {
        View.IsStopping = true;
        _timer.Dispose();
    }

    /// <summary>Fails all pending requests, starts rejecting new ones, and then calls <paramref name="stopped"/>.</summary>
    public void StopNode(ShutdownReason reason, Action stopped) => Context.Node.Tell(new StopNode(stopped, reason));

    /// <summary>Takes a fresh snapshot for export.</summary>
    public void Export(ExportRequest request) => Context.Maintenance.Tell(new ExportSnapshot(request));

    public void Cancel(ExportRequest request) => Context.Maintenance.Tell(new CancelExport(request));

    /// <summary>Writes the pending batch and closes the log cleanly.</summary>
    public void StopStorage(Action stopped) => Context.Storage.Tell(new StopStorage(stopped));
}
