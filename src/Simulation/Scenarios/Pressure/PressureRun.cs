using ActorQuorum.Platform;
using ActorQuorum.Proofs.Loads;
using ActorQuorum.TestKit;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Proofs.Pressure;

/// <summary>
/// A seeded simulation that drives three nodes with small disks to resource exhaustion, using the random load of a <see cref="LoadShape"/>.
/// Locks, reads and deletes must be served throughout, and the simulator's invariants are checked at every step.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>The writers fill the store while faults are injected.</item>
/// <item>They delete their keys and compact the history.</item>
/// <item>Puts must then succeed again without operator help, and all members must converge to the same state.</item>
/// </list>
/// </remarks>
internal sealed class PressureRun
{
    private const int MaxOperations = 1000;
    private const double MaxLoadPerDisk = 1.5;
    private const double StartSeconds = 90;

    private static readonly TimeSpan s_maxLoadTime = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan s_fullTime = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan s_pollPeriod = TimeSpan.FromMilliseconds(50);

    private readonly PressureContext _context;
    private readonly PressureFaults _faults;
    private readonly LoadWriters _writers;
    private readonly LockUsers _locks;
    private readonly PastWatchers _watchers;
    private readonly DiskAccountingChecks _diskChecks;
    private readonly TimeSpan _settleTime;

    /// <summary>
    /// Uses only the seed, the trace and <see cref="SimulationOptions.IsHarsh"/>, which makes crashes happen during disk operations.
    /// </summary>
    public PressureRun(SimulationOptions options)
    {
        Shape = LoadShape.CreateRandom(options.Seed, PressureSettings.Scale);
        var nodes = (options.Seed % 16) switch { 9 => 2, 11 => 1, _ => 3 };
        Cluster = new(nodes, options.Seed, node => PressureSettings.Configure(node, Shape));
        Cluster.WriteTraceTo(options.Trace);
        Cluster.Invariants.Snapshots.SampleBytes = PressureSettings.SegmentBytes / 4;
        foreach (var node in Cluster.Nodes) node.Disk.CapacityBytes = Shape.DiskBytes;
        _context = new(Cluster, Shape);
        _faults = new(_context, cutsAtDiskCalls: options.IsHarsh);
        _writers = new(_context, _faults);
        _locks = new(_context, _faults);
        _watchers = new(_context);
        _diskChecks = new(_context, _faults);
        _settleTime = PressureSettings.GetSettleTime(Shape);
    }

    public SimulatedCluster Cluster { get; }

    public LoadShape Shape { get; }

    public IReadOnlyDictionary<PressureEvent, long> Counts => _context.Counts;

    /// <exception cref="GuaranteeViolationException">The cluster violated a guarantee. The message ends with the shape.</exception>
    public void Execute()
    {
        try
        {
            Start();
            Load();
            CleanUp();
            Recover();
            _diskChecks.CheckWrittenBytes(_writers.AcceptedBytes);
            _context.Programs.Host.ThrowIfRanOnOtherThread();
        }
        catch (GuaranteeViolationException violation)
        {
            _context.Report(violation.Guarantee, $"{violation.Message.Replace($"{violation.Guarantee}: ", "")}");
        }
        catch (TimeoutException timeout)
        {
            _context.Report("Liveness", $"{timeout.Message}");
        }

        _context.ThrowIfViolated();
    }

    private static bool HasOnlyHeldLeases(SimulatedNode node, int heldCount) =>
        node.Leases.Count(id => id != ServiceProbes.LeaseId) <= heldCount;

    private void Start()
    {
        _diskChecks.WatchForOverflows();
        Cluster.RunUntil(
            () => Cluster.Nodes.All(node => node.Level == FeatureLevel.Current && node.DiskSpace.LimitBytes < long.MaxValue),
            "every member knows the feature level and the size of its disk", StartSeconds);
        new ServiceProbes(_context, _faults).Start();
        _locks.Start();
        Cluster.RunUntil(() => _locks.IsHolding, "the empty store grants a lock");
        new LightClient(_context).Start();
        _faults.Start();
        if (Shape.Has(AdverseCondition.PastWatchers)) _watchers.Start();
    }

    private void Load()
    {
        _writers.StartLoad();
        RunUntil(
            () => IsFull() || _writers.AcceptedOperations >= MaxOperations || _writers.AcceptedBytes >= MaxLoadPerDisk * Shape.DiskBytes,
            s_maxLoadTime);
        if (IsFull()) OnFull();
        _writers.StopLoad();
        _locks.StopAcquiring();
        Require(() => _writers.IsIdle && !_locks.IsAcquiring, "Liveness", "the writers wait for an answer");

        // Half of the runs wait for background maintenance here. The others start deleting while it still has a backlog.
        if (_context.Random.OneIn(2)) _diskChecks.CheckWhenIdle(within: s_maxLoadTime);
    }

    private bool IsFull() => Cluster.Now - _writers.FullSince >= s_fullTime;

    /// <summary>
    /// Called when the store is full. If the keys' latest versions take at most a sixteenth of the disk, the rest is history, so the store
    /// must compact itself and accept writes again.
    /// </summary>
    private void OnFull()
    {
        _context.Count(PressureEvent.FullStore);
        var sizes = Cluster.RunUntilLeader(_settleTime.TotalSeconds).View.Keys.Sizes;
        if (sizes.LatestBytes + sizes.LatestDiskBytes > Shape.DiskBytes / 16) return;
        if (!RunUntil(() => _writers.FullSince is null, _settleTime))
            _context.Report("HistoryMakesRoom", $"a store with few live keys refuses writes: {_writers.LastFailure}");
    }

    private void CleanUp()
    {
        if (_context.Random.OneIn(2)) _faults.End();
        _writers.StartCleanUp();
        Require(() => _writers.IsIdle, "DeletesAreServed", "the writers cannot delete their keys");
        _faults.End();
        Require(
            () => Cluster.Leader is { } leader && HasOnlyHeldLeases(leader, _locks.IsHolding ? 1 : 0),
            "LeasesEnd", "leases that nobody renews still exist");
        _writers.StartCompaction(Cluster.Leader!.Revision);
        Require(() => _writers.IsIdle, "DeletesAreServed", "the user cannot compact");
    }

    private void Recover()
    {
        _writers.StartPuts();
        Require(() => _writers.IsIdle, "PutsWorkAgain", "puts fail after the delete and a compaction");
        Cluster.RunUntilConverged(_settleTime.TotalSeconds);
        Cluster.RunUntilValueFilesAreHealthy(_settleTime.TotalSeconds);
        if (!_diskChecks.CheckWhenIdle(_settleTime)) _context.Report("UpkeepEnds", $"the files of an idle store keep changing");
        Cluster.RunUntilConverged(_settleTime.TotalSeconds);
        var digests = Cluster.RunningNodes.Select(node => $"{node.Digest} at {node.Revision}").Distinct().ToList();
        if (digests.Count > 1) _context.Report("SameState", $"the members have the states {string.Join(", ", digests)}");
    }

    /// <summary>Waits for a condition on which the next phase depends, and aborts the run with a violation if it times out.</summary>
    private void Require(Func<bool> condition, string guarantee, string problem)
    {
        if (RunUntil(condition, _settleTime)) return;
        var disks = Cluster.Nodes.Select(node => $"{node.Name} uses {node.Disk.UsedBytes} bytes");
        throw new GuaranteeViolationException(
            guarantee, $"{problem} for {_settleTime.TotalSeconds} s: {_writers.LastFailure} ({string.Join(", ", disks)})");
    }

    /// <summary>
    /// Runs until the condition holds or the time is up. It polls, because some conditions are too expensive to evaluate at every step.
    /// </summary>
    private bool RunUntil(Func<bool> condition, TimeSpan within)
    {
        var deadline = Cluster.Now + within;
        while (Cluster.Now < deadline)
        {
            Cluster.RunFor(s_pollPeriod);
            if (condition()) return true;
        }

        return false;
    }
}
