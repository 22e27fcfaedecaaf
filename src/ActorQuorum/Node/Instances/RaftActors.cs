using ActorQuorum.Actors;
using ActorQuorum.Actors.Processors;
using ActorQuorum.Actors.Shared;
using ActorQuorum.BackgroundTasks.Members;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Platform.Threads;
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

    public RaftActors(ActorHost host, Replica replica)
    {
        (Host, Replica) = (host, replica);
        foreach (var peer in View.OtherMembers) replica.Metrics.AddPeer(peer.Id, peer.Name);
        Core = new(replica.ToRaftOptions(host.Time), replica.Storage.Durable, host.Now);
        replica.ElectionStatus.Core = CoreStatus.From(Core);
        Pending = new(replica.View, replica.Options.Limits, replica.Health, replica.Memory, replica.Metrics);
        Handlers = replica.Store.Processors.IsEmpty ? null : new(host, replica.View, replica.Options, replica.Snapshots, replica.Problems);
        _delay = new(() => host.Node.Tell(_inbox), TimeProvider.System, () => ThreadPool.PendingWorkItemCount > 0);
        host.Node = host.Start("node", () => new NodeActor(host, replica, Pending));
        host.Storage = host.Start("storage", () => new StorageActor(host, replica, Handlers));
        host.Maintenance = host.Start("snapshots", () => new MaintenanceActor(host, replica));
        host.Election = host.Start("election", () => new ElectionActor(host, replica, Core, HasWaiters, Handlers));
        host.Clock = host.Start("clock", () => new ClockActor(host));
        replica.Store.Watches.OnOpened = host.OnWaiterAdded;

        // Start the timer last. The actors send nothing before the first tick, so all actor references are set before they are used.
        var ticks = new IdleTickSkipper(host, replica.View, replica.Options.Election, Pending);
        _timer = host.Time.CreateTimer(static ticks => ((IdleTickSkipper)ticks!).OnTimer(), ticks, ticks.Period, ticks.Period);
    }

    public ActorHost Host { get; }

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
        // Add returns false if the NodeActor is already due to be woken for an earlier request. Otherwise wake it: at once for the
        // application, or after a brief delay for the server, so that more client calls join the same batch.
        if (!_inbox.Add(request)) return;
        if (isFromServer) _delay.Begin();
        else Host.Node.Tell(_inbox);
    }

    public void Cancel(Request request) => Host.Node.Tell(new RequestCancelled(request));

    /// <summary>Collects debug information. The StorageActor invokes the callback, unless the node stops first.</summary>
    public void Inspect(Action<DebugReport> onCompleted) => new Inspection(Host, Replica.View, Replica.Peers, onCompleted).Begin();

    public void PollMembers(Action<ClusterStatusPoll> onCompleted) => Host.Node.Tell(new PollMemberStatus(onCompleted));

    /// <summary>Transfers leadership, by default to the follower with the highest priority and the most entries.</summary>
    public void HandOver(MemberId successor = default) => Host.Election.Tell(new HandOver(successor));

    /// <summary>
    /// The first step of a shutdown: stops the timer, which would otherwise keep the node and its log from being garbage-collected.
    /// </summary>
    public void StopClock()
    {
        Replica.LifecycleStatus.IsStopping = true;
        _timer.Dispose();
        ThreadPoolSizer.Process?.ExpectLongWork();
    }

    /// <summary>Fails all pending requests, starts rejecting new ones, and then calls <paramref name="stopped"/>.</summary>
    public void StopNode(ShutdownReason reason, Action stopped) => Host.Node.Tell(new StopNode(stopped, reason));

    /// <summary>Takes a fresh snapshot for export.</summary>
    public void Export(ExportRequest request) => Host.Maintenance.Tell(new ExportSnapshot(request));

    public void Cancel(ExportRequest request) => Host.Maintenance.Tell(new CancelExport(request));

    /// <summary>Writes the pending batch and closes the log cleanly.</summary>
    public void StopStorage(Action stopped) => Host.Storage.Tell(new StopStorage(stopped));

    private bool HasWaiters() => Pending.Count > 0 || Replica.Store.Watches.Count > 0;
}
