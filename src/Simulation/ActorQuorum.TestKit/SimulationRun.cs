using System.Collections.Immutable;
using ActorQuorum.Configuration;
using ActorQuorum.Core;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine;
using ActorQuorum.TestKit.Clients;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Invariants.Clients;
using ActorQuorum.TestKit.Cluster.Invariants.Elections;
using ActorQuorum.TestKit.Cluster.Recording;
using ActorQuorum.TestKit.Faults;
using ActorQuorum.TestKit.Linearizability;
using ActorQuorum.TestKit.Linearizability.Models;
using ActorQuorum.TestKit.Programs;
using ActorQuorum.TestKit.Readers;

namespace ActorQuorum.TestKit;

/// <summary>
/// One randomized test of a simulated cluster (deterministic simulation testing). The seed determines the settings, the workloads and the
/// faults, so a failure can be replayed exactly.
/// </summary>
/// <remarks>
/// A run has three phases:
/// <list type="number">
/// <item>Safety: clients send requests while a nemesis (the fault injector, as in Jepsen) injects faults, and all invariants are checked at
/// every step.</item>
/// <item>Liveness: the faults stop, and a minimal quorum must serve without the other nodes. Then all nodes return, and within a time limit
/// every request must complete and all members must converge.</item>
/// <item>The recorded history of the clients must be linearizable.</item>
/// </list>
/// </remarks>
public sealed class SimulationRun
{
    private const int MinClients = 5;
    private const int LeaseHolders = 5;
    private const int ClientDoublings = 4;

    // The time limit for each recovery step after the faults end. It is generous because the catch-up rate can be as low as 8
    // KiB/s.
    private const double SettleSeconds = 90;
    private const int RevisionsKept = 10;
    private const int Watchers = 4;
    private const int MaxSnapshotCutsPerThousand = 60;
    private const int MaxCorruptChunksPerThousand = 60;
    private const int MaxMisreadChunksPerThousand = 60;
    private static readonly TimeSpan s_minCheckInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_maxCheckInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan s_compactionPause = TimeSpan.FromMilliseconds(700);
    private readonly SimulationOptions _options;
    private readonly bool _hasValueFiles;
    private readonly ImmutableArray<FaultKind> _allowedFaults;
    private readonly CompactionOptions? _compaction;
    private readonly List<Operation<KeyValueInput, KeyValueOutput>> _history = [];
    private readonly List<SimulatedClient> _clients = [];
    private readonly List<SimulatedLeaseHolder> _leaseClients = [];
    private readonly List<SimulatedWatcher> _watchers = [];
    private readonly List<IWorkload> _workloads = [];
    private readonly BestMemberLeads? _priorityInvariant;
    private int _compactions;

    /// <summary>Creates the cluster without running it.</summary>
    public SimulationRun(SimulationOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);

        // Each hexadecimal constant in this class is an arbitrary salt that gives one component its own random stream.
        _options = options;
        _hasValueFiles = options.ValueFiles ?? RandomSettings.UsesValueFiles(options.Seed);

        // Value files keep values on disk instead of in memory. Index files (SSTables) do the same for the key index, and need both value
        // files and snapshots.
        var hasIndexFiles = _hasValueFiles && options.Snapshots && (options.IndexFiles ?? RandomSettings.UsesIndexFiles(options.Seed));
        _allowedFaults = FaultSelection.GetAllowed(options, _hasValueFiles);

        // FlipBit corrupts a value through the in-memory key index, so it cannot be used when the index is on disk. Assumption: memory
        // keeps what was written to it.
        if (hasIndexFiles) _allowedFaults = _allowedFaults.Remove(FaultKind.FlipBit);

        var hasLargeSnapshots = options.LargeSnapshots && _hasValueFiles && options.Snapshots && !hasIndexFiles;
        var limits = RandomSettings.ChooseLimits(options.Seed);
        var snapshots = options.Snapshots ? RandomSettings.ChooseSnapshots(options.Seed) : null;
        _compaction = options.CompactsItself ? RandomSettings.ChooseCompaction(options.Seed) : null;

        // Enable the cluster's periodic consistency check only if a fault can corrupt data.
        TimeSpan? checkInterval = _hasValueFiles || _allowedFaults.Contains(FaultKind.FlipBit)
            ? new SplitMix64(options.Seed ^ 0xC4EC_4000).Between(s_minCheckInterval, s_maxCheckInterval)
            : null;
        var priorities = options.ChoosesPriorities ? RandomSettings.ChoosePriorities(options.Seed) : null;
        Cluster = new(
            options.Upgrades ? SimulatedReleases.Older : CommandSet.Current, options.Nodes, options.Seed, Configure,
            build: options.Processors ? new NondeterministicHandler(options.Seed).AddTo : null);
        Cluster.WriteTraceTo(options.Trace);
        Programs = new(Cluster, options);
        if (options.Leases) Add(new LockWorkload(Programs));
        if (priorities is not null) _priorityInvariant = new(Cluster, priorities);
        if (options.IdempotencyKeys) Add(new IdempotencyKeyWorkload(Cluster, new(options.Seed ^ 0x1DE4_9073)));
        if (options.Journal) Add(new JournalWorkload(Programs));
        if (hasLargeSnapshots) Add(new LargeSnapshotWriter(Cluster));
        if (options.SlowReaders && _hasValueFiles) Cluster.SlowReads = new(Cluster, new(options.Seed ^ 0x5107_4EAD));

        NodeOptions Configure(NodeOptions node) =>
            hasLargeSnapshots ? LargeSnapshotWriter.Configure(ApplyRandomSettings(node)) : ApplyRandomSettings(node);

        NodeOptions ApplyRandomSettings(NodeOptions node) => limits(node) with
        {
            Election = node.Election with { Priority = (options.Priorities ?? priorities)?.Invoke(node.Name) ?? node.Election.Priority },
            Limits = options.IsHarsh ? RandomSettings.ChooseThresholds(options.Seed, limits(node).Limits) : limits(node).Limits,
            Snapshot = snapshots ?? node.Snapshot,
            Compaction = (_compaction ?? node.Compaction) with { JournalAge = TimeSpan.FromSeconds((long)(options.Seed % 5)) },
            Log = ChooseStorage(limits(node).Log) with { CheckInterval = checkInterval },
        };

        StorageOptions ChooseStorage(StorageOptions log)
        {
            if (_hasValueFiles) log = RandomSettings.ChooseValueFiles(options.Seed, log);
            return hasIndexFiles ? RandomSettings.ChooseIndexFiles(options.Seed, log) : log;
        }
    }

    /// <summary>The cluster, for inspection after a failure.</summary>
    public SimulatedCluster Cluster { get; }

    /// <summary>The clients' operations.</summary>
    public IReadOnlyList<Operation<KeyValueInput, KeyValueOutput>> History => _history;

    /// <summary>The kinds of fault that are enabled for this seed. Empty before the run.</summary>
    public ImmutableArray<FaultKind> Faults { get; private set; } = [];

    /// <summary>The result of the linearizability check, or null if the check has not run yet.</summary>
    public LinearizabilityResult? Linearizability { get; private set; }

    /// <summary>The simulated application processes, in which the lock and journal workloads run the production client.</summary>
    internal ProgramSet Programs { get; }

    /// <summary>Runs the whole simulation.</summary>
    /// <param name="cancellationToken">Cancels the linearizability check. Only a recorder can cancel the earlier phases.</param>
    /// <exception cref="GuaranteeViolationException">The cluster violated a guarantee.</exception>
    public SimulationReport Execute(CancellationToken cancellationToken = default)
    {
        var random = new SplitMix64(_options.Seed ^ 0xC11E_4275);
        var clients = MinClients * random.PickPowerOfTwo(ClientDoublings);
        for (var number = 1; number <= clients; number++)
        {
            var meanPause = TimeSpan.FromSeconds((double)clients / _options.OperationsPerSecond);
            _clients.Add(new(Cluster, random, number, meanPause, _history) { PadsValues = _hasValueFiles });
            _clients[^1].Start();
        }

        if (_options.Leases) StartLeaseClients();
        var invariants = Cluster.Invariants;
        var committed = new CommittedChanges(invariants.Committed, invariants.Writes, new(Cluster.Nodes[0].Builder.Processors));
        if (_options.Bursts) Add(new BurstWriter(Cluster, new(_options.Seed ^ 0xB025_7000), committed, _options.IsHarsh));
        if (_options.Processors) Add(new ProcessorWorkload(Cluster, new(_options.Seed ^ 0x940C_E550), committed));
        if (Cluster.SlowReads is { } reads)
        {
            Add(new OldViewReader(Cluster, reads, committed));
            if (_options.Snapshots) Add(new BackupReader(Cluster, reads));
        }

        foreach (var workload in _workloads) workload.Start();
        StartWatchers(committed);
        if (_options.Snapshots) EnableSnapshotFaults();
        if (_options.Compacts && _compaction is null) Cluster.Simulation.After(s_compactionPause, Compact);
        var nemesis = new Nemesis(Cluster, _options.Seed, _allowedFaults, _options.UsesAllFaults);
        Faults = nemesis.Faults;

        // Also cut the power in the middle of disk operations, not only between steps.
        if (_options.IsHarsh && _allowedFaults.Contains(FaultKind.PowerLoss)) nemesis.CutPowerAtDiskCalls();
        var changes = _options.Changes ? new RandomMembershipChanges(Cluster, _options.Seed) : null;
        var upgrade = _options.Upgrades ? new RollingUpgrade(Cluster, nemesis, _options.Seed) : null;

        // Some seeds simulate the file semantics of Windows.
        var isWindows = _options.Windows ?? (!_options.Faults.IsEmpty && WindowsDisks.IsEnabledFor(_options.Seed));
        var windows = isWindows ? new WindowsDisks(Cluster, _options.Seed) : null;
        Cluster.RunFor(_options.Duration);
        Programs.EndFaults();
        changes?.IsStopped = true;
        upgrade?.Finish();
        nemesis.Stop();
        Cluster.Network.SnapshotCutPerThousand = 0;
        Cluster.Network.CorruptedPerThousand = 0;
        Cluster.Network.MisreadPerThousand = 0;
        RequireRecovery(nemesis, windows);
        Programs.Host.ThrowIfRanOnOtherThread();
        RequireLinearizable(cancellationToken);
        return new(_options.Seed, Cluster.TraceHash, Cluster.Now, Cluster.Steps, Cluster.Coverage);
    }

    /// <summary>Adds a workload before the run.</summary>
    internal void Add(IWorkload workload) => _workloads.Add(workload);

    private void StartLeaseClients()
    {
        var random = new SplitMix64(_options.Seed ^ 0x1EA5_E000);
        for (var number = 1; number <= LeaseHolders; number++)
        {
            _leaseClients.Add(new(Cluster, random, number));
            _leaseClients[^1].Start();
        }
    }

    private void StartWatchers(CommittedChanges committed)
    {
        var random = new SplitMix64(_options.Seed ^ 0x3A7C_4E55);
        for (var number = 0; number < Watchers; number++)
        {
            _watchers.Add(new(Cluster, random, committed));
            _watchers[^1].Start();
        }
    }

    private void EnableSnapshotFaults()
    {
        var random = new SplitMix64(_options.Seed ^ 0xD157_0BED);
        Cluster.Network.SnapshotCutPerThousand = (int)random.Below(MaxSnapshotCutsPerThousand);
        Cluster.Network.CorruptedPerThousand = (int)random.Below(MaxCorruptChunksPerThousand);

        // Each misread chunk wastes a whole snapshot transfer, so half of the seeds have none.
        Cluster.Network.MisreadPerThousand = random.OneIn(2) ? 0 : (int)random.Below(MaxMisreadChunksPerThousand);
    }

    /// <summary>Periodically compacts the MVCC history as a client would, through each node in turn, until the clients stop.</summary>
    private void Compact()
    {
        if (_clients[0].IsStopped) return;
        var node = Cluster.Nodes[_compactions++ % Cluster.Nodes.Count];
        if (node.IsRunning) Cluster.Compact(node, node.Revision - RevisionsKept);
        Cluster.Simulation.After(s_compactionPause, Compact);
    }

    private void RequireLinearizable(CancellationToken cancellationToken)
    {
        Linearizability = LinearizabilityChecker.Check(new KeyValueModel(), _history, cancellationToken: cancellationToken);
        if (!Linearizability.IsLinearizable) throw new GuaranteeViolationException("Linearizability", Linearizability.ToString());
    }

    /// <summary>Executes the run and records part of it. A failure is stored in the recording instead of being thrown.</summary>
    internal RunRecording Record(RecordingWindow window, CancellationToken cancellationToken)
    {
        var recorder = Cluster.Record(window, cancellationToken);
        try
        {
            Execute(cancellationToken);
            return recorder.End(violation: null);
        }
        catch (GuaranteeViolationException violation)
        {
            return recorder.End(violation);
        }
        catch (Exception failure) when (failure is not OperationCanceledException)
        {
            // Any other exception is a failure of the run as well.
            return recorder.End(new(failure.GetType().Name, failure.Message));
        }
    }

    /// <summary>
    /// Whether all members have reached the current feature level (the cluster version), or cannot reach it because a learner has never
    /// been started, as the manual's rule for upgrades says.
    /// </summary>
    private bool HasFinalFeatureLevel() => Cluster.Leader is { } leader
        && (Cluster.Members.Count < leader.Core.Membership.Members.Length
            || Cluster.Members.All(node => node.Level == FeatureLevel.Current));

    private bool CanAllMembersVote() => Cluster.RepairsInProgress == 0
        && Cluster.Members.All(node => node.CanVote && !node.HasCopiedFiles && !Cluster.IsOutdated(node));

    /// <summary>The liveness phase: waits for the cluster to recover, then checks that all members have the same state.</summary>
    private void RequireRecovery(Nemesis nemesis, WindowsDisks? windows)
    {
        try
        {
            new MinimalQuorumCheck(Cluster, _options.Seed).Require(SettleSeconds);
            windows?.Finish(SettleSeconds);
            Cluster.RunUntilLeader(SettleSeconds);
            foreach (var client in _clients) client.IsStopped = true;
            foreach (var holder in _leaseClients) holder.IsStopped = true;
            Cluster.RunUntil(
                () => _clients.TrueForAll(client => !client.IsBusy) && _leaseClients.TrueForAll(holder => !holder.IsBusy),
                "every request has ended", SettleSeconds);
            foreach (var workload in _workloads) workload.Finish(SettleSeconds);
            if (_workloads.Count > 0)
                Cluster.RunUntil(() => Cluster.Members.All(node => node.Leases.Count == 0), "all leases have expired", SettleSeconds);

            // Wait for membership changes that are still in progress.
            if (_options.Changes) Cluster.RunUntilSettled(SettleSeconds);
            Cluster.RunUntilConverged(SettleSeconds);
            Cluster.RunUntil(() => !Cluster.HasCorruption, "all damage is repaired", SettleSeconds);
            Cluster.RunUntil(CanAllMembersVote, "every node may vote again", SettleSeconds);
            if (nemesis.RestoreFormerSoleVoter()) Cluster.RunUntil(CanAllMembersVote, "a former sole voter has caught up", SettleSeconds);
            Cluster.RunUntil(() => Cluster.Members.All(node => !node.Alarms.Any()), "all alarms have ended", SettleSeconds);
            Cluster.RunUntil(() => Cluster.Members.All(node => !node.Actors!.View.IsDivergent), "every member serves", SettleSeconds);
            if (_options.Changes) Cluster.RunUntilConverged(SettleSeconds);
            Cluster.RunUntil(HasFinalFeatureLevel, "the feature level has risen", SettleSeconds);
            _priorityInvariant?.Require();
            foreach (var watcher in _watchers) watcher.StartCatchingUp();
            Cluster.RunUntil(() => _watchers.TrueForAll(watcher => watcher.IsUpToDate), "every watch has read all changes", SettleSeconds);
            Cluster.RunUntilValueFilesAreHealthy(SettleSeconds);

            // The cluster may have compacted the history in the meantime.
            Cluster.RunUntilConverged(SettleSeconds);
        }
        catch (TimeoutException timeout)
        {
            Programs.Host.ThrowIfRanOnOtherThread();
            throw new GuaranteeViolationException("Liveness", timeout.Message);
        }

        var keys = Cluster.Members.SelectMany(node => node.Content.Keys);
        if (keys.FirstOrDefault(key => key.StartsWith(SimulatedLeaseHolder.KeyPrefix, StringComparison.Ordinal)) is { } orphanedKey)
            throw new GuaranteeViolationException("LeaseTakesItsKeys", $"the key '{orphanedKey}' exists, but no lease does");
        RequireSameState(node => string.Join(' ', node.Content.OrderBy(pair => pair.Key, StringComparer.Ordinal)));

        // Also compare the revisions and the remaining history.
        RequireSameState(node => $"{node.Digest} at {node.Revision}, compacted {node.CompactedRevision}");
    }

    private void RequireSameState(Func<SimulatedNode, string> describe)
    {
        var states = Cluster.Members.Select(describe).Distinct().ToArray();
        if (states.Length > 1) throw new GuaranteeViolationException("SameState", string.Join("\n", states));
    }
}
