using ActorQuorum.Actors.Requests;
using ActorQuorum.Actors.Snapshots;
using ActorQuorum.Actors.Storage;
using ActorQuorum.Capabilities;
using ActorQuorum.Actors.Surveys;
using ActorQuorum.Core.Raft;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using Akka.Actor;

namespace ActorQuorum.Actors.Startup;

/// <summary>Starts a node's five actors and provides access to them. Used both in production and in the simulator.</summary>
internal sealed class NodeActors
{
    /// <summary>
    /// Clock ticks per heartbeat interval. A higher value would make election deadlines more precise, but would wake an idle node more
    /// often.
    /// </summary>
    private const int TicksPerHeartbeat = 2;

    /// <summary>
    /// High bits cleared in the random number of the first <see cref="ProcessorsRequest"/>, so that later numbers stay within the wire
    /// format's limit.
    /// </summary>
    private const int UnusedNumberBits = 4;

    private readonly NodeContext _context;
    private readonly IPeers _peers;
    private readonly ITimer _timer;

    private NodeActors(NodeContext context, NodeView view, IPeers peers, ITimer timer)
    {
        _context = context;
        _peers = peers;
        _timer = timer;
        View = view;
    }

    public NodeView View { get; }

    /// <summary>The Raft core. It is not thread-safe, so only the single-threaded simulator may read it.</summary>
    public required RaftCore Core { get; init; }

    /// <summary>The NodeActor, to which the transport reports lost connections and unknown peers.</summary>
    public IActorRef Node => _context.Node;

    public IActorRef Election => _context.Election;

    public IActorRef Storage => _context.Storage;

    public IActorRef Snapshots => _context.Snapshots;

    /// <summary>The approximate number of unanswered requests.</summary>
    public int PendingRequests => Pending.Count;

    /// <summary>The approximate number of requests waiting for a leader.</summary>
    public int WaitingRequests => Pending.WaitingCount;

    public IEnumerable<(string Actor, int Waiting)> Mailboxes => _context.Mailboxes;

    /// <summary>Owned by the NodeActor. Other threads may only read the counts.</summary>
    private PendingRequests Pending { get; init; } = null!;

    public PeerConnection GetConnectionStatus(MemberId peer) => _peers.GetConnectionStatus(peer);

    public PeerQueue MeasureQueue(MemberId peer) => _peers.MeasureQueue(peer);

    public static NodeActors Start(ActorEnvironment environment, NodeSetup setup)
    {
        var context = new NodeContext(environment, setup.MeasureDisk) { WatchesHeartbeats = !setup.Machine.Processors.IsEmpty };
        var tally = setup.Tally;
        foreach (var peer in setup.Members.Where(member => member.Id != setup.Self.Id)) tally.AddPeer(peer.Id, peer.Name);
        var view = new NodeView(setup.ClusterId, setup.Self, setup.Members, tally) { Level = () => setup.Machine.Level };
        if (setup.RoleChanged is { } handler) view.RoleChanged += handler;
        tally.AppliedIndex = setup.Durable.Snapshot.Index;
        (tally.Revision, tally.CompactedRevision) = (setup.Machine.Revision, setup.Machine.Compacted);
        (tally.StateSizeBytes, tally.StateQuotaBytes) = (setup.Machine.SizeBytes, setup.QuotaBytes);
        if (setup.Roles is { } scripts)
            view.RoleChanged += change =>
                scripts.ReportRole(view.RoleAt(change).InCluster(view.MostMembers, setup.Election.Timeout));
        var core = new RaftCore(setup.ToRaftOptions(), setup.Durable, context.Now);
        view.Core = CoreStatus.From(core);
        var pending = CreatePendingRequests(setup);
        StartActors(environment, setup, context, view, core, pending);

        // Start the timer last. The actors send nothing before the first tick, so all actor references are set before they are used.
        var period = setup.Election.Heartbeat / TicksPerHeartbeat;
        var timer = environment.Time.CreateTimer(_ => context.Clock.Tell(ClockMessage.TimerFired), null, period, period);
        return new(context, view, setup.Peers, timer) { Core = core, Pending = pending };
    }

    private static void StartActors(
        ActorEnvironment environment, NodeSetup setup, NodeContext context, NodeView view, RaftCore core, PendingRequests pending)
    {
        var (self, peers, tally, turn) = (setup.Self, setup.Peers, setup.Tally, setup.Limits.TurnMessages);
        var electionLogger = setup.ElectionLogger ?? setup.Logger;
        context.Node = environment.Start("node", () => new NodeActor(
            context, self.Id, peers, view, new(electionLogger, self.Name, view.NameOf), pending, tally, setup.Memory, turn)
        {
            Leaderless = new(electionLogger, view, peers),
            Levels = new(self.Id, setup.Machine, peers, view.NameOf, setup.Logger),
            Validate = setup.Machine.Validate,
            Availability = CreateAvailability(setup, view),
            CheckInterval = setup.CheckInterval,
            AuthVersion = () => setup.Machine.AuthVersion,
            Repair = setup.Repair,
            Compaction = new(setup.Compaction, () => setup.Machine.Gaps),
            Alarms = () => setup.Machine.Alarms,
            AlarmLog = new(setup.StorageLogger ?? setup.Logger, view.NameOf),
            FreeBytes = setup.FreeBytes,
        });
        context.Storage = environment.Start("storage", () => new StorageActor(
            setup.Log, setup.Machine, environment.StartDisk("disk"), peers, context, tally,
            new(setup.Snapshot, setup.Durable.Snapshot, setup.Snapshots is not null) { MaxBytes = setup.QuotaBytes / 2 }, turn));
        context.Snapshots = environment.Start("snapshots", () => new SnapshotActor(
            setup.Snapshots, environment.StartDisk("snapshot-disk"), context, peers, setup.Snapshot,
            new(setup.ClusterId, self.Name, setup.Machine, view.NameOf, environment.Time, setup.ReserveBytes),
            setup.StorageLogger ?? setup.Logger, turn));
        context.Election = environment.Start("election", () => new ElectionActor(
            context, core, peers, tally, new(electionLogger, self.Name, view.NameOf), new(electionLogger, self.Name, view.NameOf), turn)
        {
            Troubles = new(setup.Logger, view.NameOf, setup.ReplaceDirectory),
        });
        context.Clock = environment.Start("clock", () => new ClockActor(context));
    }

    private static PendingRequests CreatePendingRequests(NodeSetup setup) =>
        new(setup.Limits.PendingRequests, setup.Limits.PendingSizeBytes, setup.Seed) { MemberCount = setup.Members.Count };

    private static ProcessorAvailability CreateAvailability(NodeSetup setup, NodeView view) => new(
        setup.Machine.Processors, setup.Election.Timeout, (to, number) => setup.Peers.Send(to, new ProcessorsRequest(number)),
        (long)(setup.Seed >> UnusedNumberBits), new(setup.Logger, setup.Self.Name, view.NameOf));

    public void Submit(Request request) => _context.Node.Tell(new ClientRequest(request));

    public void Cancel(Request request) => _context.Node.Tell(new RequestCancelled(request));

    /// <summary>Collects debug information. The StorageActor invokes the callback, unless the node stops first.</summary>
    public void Inspect(Action<NodeInspection> answer) => new Inspection(_context, View, _peers, answer).Begin();

    /// <summary>Collects the status of all members. The NodeActor invokes the callback, unless the node stops first.</summary>
    public void Survey(Action<ClusterSurvey> answer) => _context.Node.Tell(new SurveyMembers(answer));

    public void HandOver(MemberId successor = default) => _context.Node.Tell(new HandOverLeadership(successor));

    /// <summary>Stops the timer, which would otherwise prevent the node and its log from being garbage-collected.</summary>
    public void StopClock() => _timer.Dispose();

    /// <summary>Fails all pending requests, starts rejecting new ones, and then calls <paramref name="stopped"/>.</summary>
    public void StopNode(ShutdownReason reason, Action stopped) => _context.Node.Tell(new StopNode(stopped, reason));

    /// <summary>Takes a fresh snapshot for export.</summary>
    public void Export(ExportRequest request) => _context.Snapshots.Tell(new ExportSnapshot(request));

    public void Cancel(ExportRequest request) => _context.Snapshots.Tell(new CancelExport(request));

    /// <summary>Writes the pending batch and closes the log cleanly.</summary>
    public void StopStorage(Action stopped) => _context.Storage.Tell(new StopStorage(stopped));
}
