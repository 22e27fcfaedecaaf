using ActorQuorum.Configuration;
using ActorQuorum.Core;
using ActorQuorum.StateMachine;
using ActorQuorum.TestKit.Cluster.Invariants;
using ActorQuorum.TestKit.Cluster.Invariants.Members;
using ActorQuorum.TestKit.Cluster.Network;
using ActorQuorum.TestKit.Cluster.Recording;
using ActorQuorum.TestKit.Events;
using ActorQuorum.TestKit.Invariants;
using ActorQuorum.TestKit.Processes;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.TestKit.Cluster;

/// <summary>
/// Runs a whole cluster on a single thread in virtual time, reproducibly from a seed (deterministic simulation testing). Tests use it to
/// inject faults and to run application code as <i>programs</i>, which are simulated application processes.
/// </summary>
/// <remarks>
/// The actors, the Raft core, the log and the key-value store are the production code. Only the scheduler, the clock, the network and the
/// disk are simulated. The safety invariants are checked at every step.
/// </remarks>
public sealed partial class SimulatedCluster
{
    /// <summary>On average, one seed in this many passes all messages through the wire codec.</summary>
    private const int SeedsPerEncoding = 8;

    private readonly List<SimulatedNode> _nodes = [];
    private readonly Func<MemberContact, MemberContact[], SimulatedNode> _createNode;

    /// <summary>Starts <paramref name="nodes"/> nodes with the names n1, n2 and so on.</summary>
    /// <param name="nodes">The number of nodes, from 1 to 15.</param>
    /// <param name="seed">Determines all random choices.</param>
    /// <param name="configure">Changes the settings of each node.</param>
    /// <param name="logger">The logger of the nodes; null for none.</param>
    /// <param name="build">Adds processors to each node. Any transport that it configures is ignored.</param>
    public SimulatedCluster(
        int nodes, ulong seed, Func<NodeOptions, NodeOptions>? configure = null, ILogger? logger = null,
        Action<QuorumBuilder>? build = null)
        : this(CommandSet.Current, nodes, seed, configure, logger, build)
    {
    }

    /// <summary>
    /// Starts a cluster whose nodes, including those added later, initially support only the commands of <paramref name="release"/>. This
    /// simulates an older version before a rolling upgrade.
    /// </summary>
    internal SimulatedCluster(
        CommandSet release, int nodes, ulong seed, Func<NodeOptions, NodeOptions>? configure = null, ILogger? logger = null,
        Action<QuorumBuilder>? build = null, Simulation? simulation = null, IReadOnlyList<MemberContact>? founders = null)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(nodes);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(nodes, 15);
        Seed = seed;
        Log = new(logger ?? NullLogger.Instance);
        Simulation = simulation ?? new(seed);
        Invariants = new(Simulation, _nodes);
        Network = new(Simulation, Invariants.Coverage)
        {
            Delivered = Invariants.Renewals.OnDelivered,
            EncodesMessages = new SplitMix64(seed ^ 0xE4C0_DE55).OneIn(SeedsPerEncoding),
            IsCommitted = Invariants.Writes.IsCommitted,
        };

        // One committed history per cluster. A node that leaves to run standalone (solo mode) starts a history of its own.
        _clusterHistories = [new(Invariants.Committed)];
        Invariants.Add(new ClustersStaySeparate(_clusterHistories, _clusterHistories[0]));
        MemberContact[] members = [.. founders ?? Enumerable.Range(1, nodes).Select(CreateContact)];
        _createNode = (member, all) =>
        {
            var options = new NodeOptions { Name = member.Name, DataDirectory = "data", ClusterName = "simulated", Members = all };
            if (configure is not null) options = configure(options);
            var node = new SimulatedNode(_nodes.Count + 1, Simulation, Network, options, Invariants, Log.CreateLogger(options.Name))
            {
                RepairRequested = Repair,
                InstalledRelease = release,
                ProcessorFailed = OnProcessorFailed,
            };
            build?.Invoke(node.Builder);
            return node;
        };
        foreach (var member in members) _nodes.Add(_createNode(member, members));

        foreach (var node in _nodes) node.Start();
    }

    /// <summary>The seed of this run.</summary>
    public ulong Seed { get; }

    /// <summary>A seeded random number generator for the test and its programs.</summary>
    public Random Random => field ??= new(unchecked((int)new SplitMix64(Seed).Next()));

    /// <summary>The nodes, running or not.</summary>
    public IReadOnlyList<SimulatedNode> Nodes => _nodes;

    /// <summary>The virtual time since the start.</summary>
    public TimeSpan Now => Simulation.Now;

    /// <summary>The number of simulation steps so far. Each step runs one actor's mailbox or one scheduled event.</summary>
    public long Steps => Simulation.Steps;

    /// <summary>A hash of all events so far. The same seed and the same calls give the same hash on every machine.</summary>
    public ulong TraceHash => Simulation.Trace.Hash;

    /// <summary>The last events that were recorded as text.</summary>
    public IReadOnlyCollection<string> LastEvents => Simulation.Trace.Latest;

    internal IEnumerable<SimulatedNode> RunningNodes => _nodes.Where(node => node.IsRunning);

    internal CoverageCounts Coverage => Invariants.Coverage;

    internal InvariantSet Invariants { get; }

    /// <summary>The number of entries ever committed.</summary>
    public int Committed => Invariants.Committed.Entries.Count;

    /// <summary>The running leader with the highest term, or null. It can be a node that has not yet noticed its isolation.</summary>
    public SimulatedNode? Leader => _nodes.Where(node => node.IsRunning && node.Role == Role.Leader).MaxBy(node => node.Term);

    internal ClusterLog Log { get; }

    internal SimulatedNetwork Network { get; }

    internal Simulation Simulation { get; }

    /// <summary>Returns the node with this name.</summary>
    /// <param name="name">n1, n2, ...</param>
    public SimulatedNode this[string name] => _nodes.Find(node => node.Name == name)
        ?? throw new InvalidOperationException($"no node is named '{name}': use {string.Join(", ", _nodes)}");

    /// <summary>Writes every event as text from now on.</summary>
    /// <param name="writer">The writer; null to stop writing.</param>
    public void WriteTraceTo(TextWriter? writer) => Simulation.Trace.Writer = writer;

    /// <summary>Starts recording the events within a time window, for later playback.</summary>
    internal RunRecorder Record(RecordingWindow window, CancellationToken cancellationToken = default) =>
        Invariants.Recorder = Network.Recorder = new(this, window, cancellationToken);

    /// <summary>Runs the cluster for the specified time.</summary>
    /// <param name="duration">The virtual time to run.</param>
    /// <exception cref="SimulationFailedException">A program has failed.</exception>
    public void RunFor(TimeSpan duration) => TryRunUntil(static () => false, duration);

    /// <summary>Runs until a condition is true.</summary>
    /// <param name="condition">The condition. It is checked before each step.</param>
    /// <param name="what">A description of the condition, for the error.</param>
    /// <param name="withinSeconds">The timeout in virtual seconds.</param>
    /// <exception cref="TimeoutException">The condition was not true in time.</exception>
    public void RunUntil(Func<bool> condition, string what, double withinSeconds = 10)
    {
        var isReached = TryRunUntil(condition, TimeSpan.FromSeconds(withinSeconds));
        if (!isReached)
            throw new TimeoutException($"did not happen within {withinSeconds} virtual seconds: {what} (seed {Seed})\n{Describe()}");
    }

    /// <summary>Runs until a leader has applied an entry of its own term, and can reach a majority.</summary>
    /// <param name="withinSeconds">The timeout in virtual seconds.</param>
    /// <returns>The leader.</returns>
    /// <exception cref="TimeoutException">There was no such leader in time.</exception>
    public SimulatedNode RunUntilLeader(double withinSeconds = 10)
    {
        RunUntil(
            () => Leader is { Core: var core } leader && core.AppliedIndex > 0 && core.Log.TermAt(core.AppliedIndex) == core.Term
                && ReachesMajority(leader),
            "a leader that is not paused, and reaches a majority", withinSeconds);
        return Leader!;
    }

    /// <summary>Runs until all running nodes have applied the leader's whole log.</summary>
    /// <param name="withinSeconds">The timeout in virtual seconds.</param>
    /// <exception cref="TimeoutException">Some nodes did not catch up in time.</exception>
    public void RunUntilConverged(double withinSeconds = 10) =>
        RunUntil(
            () => Leader is { } leader && Members.All(node => node.AppliedIndex == leader.Core.Log.LastIndex),
            "all nodes have applied the leader's log", withinSeconds);

    /// <summary>Describes the state of each node and program. For a node, that is its role, term, log and applied index.</summary>
    /// <returns>One line for each.</returns>
    public string Describe() => string.Join(
        '\n',
        _nodes.Select(node => node.SoloNode is { } soloNode ? $"{Describe(soloNode)}, solo" : Describe(node))
            .Concat(_programs.Select(program => program.Describe()))
            .Concat(_testProgram?.Current.Calls.PendingOperations.Any() == true ? [_testProgram.Describe()] : [])
            .Concat(Warnings.Select(warning => $"warning: {warning}")));

    /// <inheritdoc cref="Simulation.RunUntil"/>
    internal bool TryRunUntil(Func<bool> isReached, TimeSpan within) =>
        _userHost?.RunUntil(isReached, within) ?? Simulation.RunUntil(isReached, within);

    /// <summary>Records a fault, or its end, in the trace.</summary>
    internal void TraceFault(FormattableString what)
    {
        // A fault can resume a program before the next step, so the calling thread must already count as the simulation's thread.
        Simulation.ThreadId = Environment.CurrentManagedThreadId;
        var text = FormattableString.Invariant(what);
        Simulation.Trace.Add(TraceKind.Fault, text);
        Simulation.Timeline.Note(Now, "test", text);
    }

    /// <summary>Records a node's fault in the trace, and under the name <paramref name="kind"/> in the recording.</summary>
    internal void TraceFault(string kind, SimulatedNode node, FormattableString what)
    {
        TraceFault(what);
        Invariants.Recorder?.FaultInjected(kind, node);
    }

    /// <summary>Creates a member with placeholder peer and client addresses.</summary>
    private static MemberContact CreateContact(int number) => new($"n{number}", $"n{number}:1", $"n{number}:2");

    private static string Describe(SimulatedNode node) => node.IsRunning
        ? $"{node.Name} {node.Role} term {node.Term} log {node.Core.Log.LastIndex} commit {node.CommitIndex} "
            + $"applied {node.AppliedIndex} proven {node.CanVote}"
            + string.Concat(node.Alarms.Select(alarm => $" {alarm.Type} {alarm.MemberId}"))
        : $"{node.Name} stopped {node.Failure?.Message}";
}
