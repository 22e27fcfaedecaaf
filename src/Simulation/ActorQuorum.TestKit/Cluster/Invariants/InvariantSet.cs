using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.TestKit.Cluster.Invariants.Clients;
using ActorQuorum.TestKit.Cluster.Invariants.Disk;
using ActorQuorum.TestKit.Cluster.Invariants.Elections;
using ActorQuorum.TestKit.Cluster.Invariants.Members;
using ActorQuorum.TestKit.Cluster.Invariants.Replication;
using ActorQuorum.TestKit.Cluster.Recording;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.TestKit.Invariants;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Cluster.Invariants;

/// <summary>
/// Holds all invariants of one simulated cluster, and dispatches the nodes' events (steps, sent messages, starts and crashes) to them. The
/// invariants run at every step, so each checks only what has changed.
/// </summary>
internal sealed class InvariantSet
{
    private readonly Simulation _simulation;
    private readonly List<ClusterInvariant> _all;
    private readonly RequestNumbersAreNotReused _requestNumbers = new();
    private readonly OnlyDamageIsRepaired _repairs;
    private readonly OneVotePerMember _votes = new();
    private readonly LeaseDecisionsStayInTheirTerm _leaseDecisions;

    /// <summary>The checks of each node's current process, by node number.</summary>
    private readonly Dictionary<int, ProcessInvariants> _processes = [];

    /// <summary>
    /// Creates the invariants. The caller may add to <paramref name="nodes"/> later. For a cluster that was created from another cluster's
    /// data, <paramref name="history"/> contains the inherited entries, starting at index 1.
    /// </summary>
    public InvariantSet(
        Simulation simulation, IReadOnlyList<SimulatedNode> nodes, IReadOnlyList<(Entry Entry, long InTerm)>? history = null)
    {
        _simulation = simulation;
        Committed = new(nodes, history ?? []);
        Renewals = new(nodes, simulation);
        Writes = new(Committed, Coverage);
        _repairs = new(nodes, Coverage);
        _leaseDecisions = new(Coverage);
        _all =
        [
            new ElectionSafety(), new ElectedByMajority(Coverage), new ReplicatedEntriesAreDurable(nodes), new LeaderAppendOnly(),
            new LogMatching(), Committed, new LeaderCompleteness(Committed), new StateMachineSafety(Committed),
            new DurableBeforeAcknowledged(), new CommitNeedsCurrentTerm(), new DurableStateSurvivesCrash(),
            new UnknownDirectoryHasNoVote(), new NoMessageStorm(simulation), new IndexesNeverFall(), Failures,
            Snapshots = new(Committed, Coverage), new OneChangeInFlight(Coverage), new LatestConfigurationIsUsed(),
            new ConfigurationsOverlap(Committed, Coverage), new LostDiskStartsEmpty(),
            Leases = new(Committed, simulation, Coverage),
            Features = new(nodes, Committed, Coverage), _requestNumbers, _votes, Configurations = new(Committed),
        ];
    }

    public CommittedIsDurable Committed { get; }

    public RenewalsReachAMajority Renewals { get; }

    public AppliedOnce Writes { get; }

    public NoUnexpectedStop Failures { get; } = new();

    public SnapshotEqualsLog Snapshots { get; }

    public LeasesLastTheirTtl Leases { get; }

    public FeaturesWaitForAll Features { get; }

    public PossibleConfigurations Configurations { get; }

    /// <summary>Counts the situations that the run has exercised.</summary>
    public CoverageCounts Coverage { get; } = new();

    public RunRecorder? Recorder { get; set; }

    /// <summary>
    /// Called when a follower has received a joint configuration. The callback must not change a node during the current step.
    /// </summary>
    public Action? JointConfigurationReceived { get; set; }

    /// <summary>Whether a test has rolled disks back, so that the members' histories may legitimately diverge.</summary>
    public bool AllowsForks { get; private set; }

    /// <summary>Turns off the invariants, which assume that disks keep what they have flushed. The test must check the outcome.</summary>
    public void AllowForks()
    {
        AllowsForks = true;
        _all.Clear();
    }

    public void Add(ClusterInvariant invariant) => _all.Add(invariant);

    /// <summary>Called after each simulation step of a node.</summary>
    public void Stepped(SimulatedNode node)
    {
        Recorder?.Stepped(node);
        if (AllowsForks) return;
        Failures.Check(node);
        if (node.Failure is ReleaseTooOldException) Features.OnReleaseTooOld(node, node.Release);
        if (!node.IsRunning) return;
        Snapshots.CheckNewSnapshot(node);
        var process = GetProcess(node);
        process.Values.Check(node);
        _repairs.Check(node);
        process.ReadFiles.Check(node);
        var before = process.LastView;
        var now = CoreView.Of(node.Core);
        if (now == before) return;
        process.LastView = now;
        _simulation.Trace.Add(TraceKind.State, node.Number, now.Term, (long)now.Role, now.LastIndex, now.CommitIndex);
        Coverage.Changed(before, now);
        foreach (var invariant in _all) invariant.Changed(node, before);
    }

    public void Handled(SimulatedNode node, TimeSpan now, RaftInput input)
    {
        if (AllowsForks) return;
        foreach (var invariant in GetProcess(node).PerStep) invariant.Handled(node, now, input);
    }

    public void TurnEnded(SimulatedNode node, Effects effects)
    {
        Recorder?.TurnEnded(node, effects);
        if (!AllowsForks)
            foreach (var invariant in GetProcess(node).PerStep) invariant.TurnEnded(node, effects);
        if (effects.Configuration is { Latest.IsJoint: true } && node.Core.Role != Role.Leader) JointConfigurationReceived?.Invoke();
    }

    public void Sent(SimulatedNode node, PeerMessage message)
    {
        _requestNumbers.Sent(node, message);

        // For coverage, count each transfer of a snapshot that only refers to its values in value files. The sender must copy those values
        // into the stream (expand the snapshot) for the follower.
        if (message is SnapshotChunk { Offset: 0 } && node.Snapshot?.References is not null) Coverage.Values.ExpandedTransfers++;
        if (message is not Consensus(var raft)) return;
        foreach (var invariant in _all) invariant.Sent(node, raft);
    }

    /// <summary>Called when a node starts with an existing disk.</summary>
    public void Recovered(SimulatedNode node, RecordedLog before, DurableState recovered)
    {
        foreach (var invariant in _all) invariant.Recovered(node, before, recovered);
    }

    public void Started(SimulatedNode node, DurableState recovered)
    {
        Recorder?.Started(node);
        foreach (var invariant in _all) invariant.Started(node, recovered);
    }

    public void Crashed(SimulatedNode node)
    {
        Recorder?.Stopped(node);
        if (!AllowsForks) GetProcess(node).Values.Crashed(node);
        _processes.Remove(node.Number);
        foreach (var invariant in _all) invariant.Crashed(node);
    }

    public void Wiped(SimulatedNode node)
    {
        foreach (var invariant in _all) invariant.Wiped(node);
    }

    private ProcessInvariants GetProcess(SimulatedNode node) =>
        _processes.TryGetValue(node.Number, out var process) ? process : _processes[node.Number] = new(this);

    /// <summary>
    /// The invariants of one process of a node. A crash discards them, so the fields of an invariant that is created here describe only
    /// that process.
    /// </summary>
    private sealed class ProcessInvariants(InvariantSet shared)
    {
        /// <summary>The Raft state after the previous step.</summary>
        public CoreView LastView { get; set; }

        public OnlyFaultsDamageValues Values { get; } = new(shared.Coverage.Values);

        public ReadFilesStay ReadFiles { get; } = new();

        /// <summary>
        /// The invariants that see every input and every batch of effects of the Raft state machine. Keep this list short, because it is on
        /// the hot path.
        /// </summary>
        public ClusterInvariant[] PerStep { get; } =
        [
            new ReadsConfirmedByMajority(), new HigherTermIsAdopted(), new ActiveLeaderKeepsVotes(), new SilentLeaderIsForgotten(),
            shared._votes, new DurableIndexIsOnDisk(shared.Coverage), new HungDiskIsReported(shared.Coverage),
            new LostEntriesAreReported(),
            new FollowerTrustsOnlyItsLeader(), new OnlyNeededSnapshotsAreInstalled(shared.Coverage), shared._leaseDecisions,
            new EntriesReadEqualLog(shared.Coverage),
        ];
    }
}
