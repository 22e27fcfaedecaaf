using System.Collections.Immutable;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.TestKit;
using ActorQuorum.TestKit.Faults;
using ActorQuorum.TestKit.Programs;
using static ActorQuorum.Proofs.JournalClusters.ClusterSet;

namespace ActorQuorum.Proofs.JournalClusters;

/// <summary>
/// Counts of the operations that one <see cref="JournalClustersRun"/> exercised, for coverage reports. <c>Moves</c> counts the transfers of
/// persistence IDs to an added cluster, and <c>Interruptions</c> the additions that were cancelled.
/// </summary>
internal readonly record struct JournalCounts(int Events, int Moves, int Interruptions, int Erasures, int Restores);

/// <summary>
/// A seeded simulation of an Akka.Persistence journal that is sharded over several clusters. The journal grows from one cluster to as many
/// as four while writers, projections and an eraser use it.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>Each cluster gets its own injected faults, while two operators add clusters concurrently and often cancel halfway.</item>
/// <item>The faults stop. All clusters must then get added, writes must succeed, and projections must catch up.</item>
/// <item>One cluster is restored from a backup, and the journal must accept it.</item>
/// </list>
/// </remarks>
internal sealed class JournalClustersRun
{
    private const double SettleSeconds = 120;

    /// <summary>The faults of most seeds. Every fourth seed chooses from all faults, which makes it slower.</summary>
    private static readonly ImmutableArray<FaultKind> s_faults =
    [
        FaultKind.Crash, FaultKind.PowerLoss, FaultKind.Partition, FaultKind.OneWayCut, FaultKind.Loss, FaultKind.Delay, FaultKind.Pause,
        FaultKind.SlowDisk, FaultKind.HandOver, FaultKind.CleanStop, FaultKind.WallClock,
    ];

    private static readonly TimeSpan s_maxCancelDelay = TimeSpan.FromMilliseconds(400);
    private static readonly TimeSpan s_maxOperatorPause = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan s_pollPeriod = TimeSpan.FromMilliseconds(100);

    private readonly SimulationOptions _options;
    private readonly ClusterSet _clusters;
    private readonly EventLedger _ledger;
    private readonly SlicedWriters _writers;
    private readonly SlicedProjections _projections;
    private readonly ErasureWorkload? _erasures;
    private readonly ClusterRestore _restore;
    private readonly HashSet<string> _added = [];
    private JournalMap? _map;
    private int _interruptions;

    /// <summary>Uses only the seed, the duration, the faults and the trace of the options.</summary>
    public JournalClustersRun(SimulationOptions options)
    {
        _options = options;
        _clusters = new(options);
        _clusters.All[0].WriteTraceTo(options.Trace);

        // The persistence IDs differ for each seed, so that they fall into different slices (hash partitions), and the last is so long that
        // the journal stores it as a hash.
        var random = _clusters.Random;
        string[] ids = [.. Enumerable.Range(0, 8).Select(i => $"{i}-{random.Below(9999)}".PadRight(i == 7 ? 70 : 0))];
        _ledger = new(random, ids);
        _writers = new(_clusters, _ledger);
        _projections = new(_clusters, _ledger);
        _erasures = _clusters.Random.OneIn(2) ? new(_clusters, _ledger) : null;
        _restore = new(_clusters, _ledger);
    }

    public ulong TraceHash => _clusters.All[0].TraceHash;

    public JournalCounts Counts =>
        new(_ledger.Count, _map?.SealedMoves ?? 0, _interruptions, _erasures?.Completed ?? 0, _restore.IsDone ? 1 : 0);

    /// <exception cref="GuaranteeViolationException">The journal violated a guarantee.</exception>
    public void Execute()
    {
        var faults = _options.Faults.Intersect(_options.Seed % 4 == 3 ? Nemesis.All : s_faults).ToList();
        var nemeses = _clusters.All.Select((cluster, i) => new Nemesis(cluster, (_options.Seed * 4) + (ulong)i, faults)).ToList();
        _writers.Start();
        _projections.Start();
        _erasures?.Start();
        var growsAt = _clusters.Random.Below(_options.Duration / 3);
        for (var number = 1; number <= 2; number++) _clusters.Start($"operator {number}", program => () => GrowAsync(program, growsAt));
        _clusters.All[0].Simulation.After(_clusters.Random.Below(_options.Duration), _restore.SaveBackup);
        _clusters.All[0].RunFor(_options.Duration);
        _clusters.Programs.EndFaults();
        nemeses.ForEach(nemesis => nemesis.Stop());
        Settle();
        _clusters.Programs.Host.ThrowIfRanOnOtherThread();
    }

    /// <summary>
    /// One step of an operator: adds a missing cluster, which sometimes takes its persistence IDs from a single source cluster. While
    /// faults occur, the command may be cancelled.
    /// </summary>
    private async Task GrowAsync(JournalProgram program, TimeSpan growsAt)
    {
        var missing = _clusters.Names.Skip(1).Except(_added).ToList();
        if (missing.Count == 0 || _clusters.All[0].Now < growsAt) return;
        var name = _clusters.Random.Pick(missing);
        var sourceCluster = _clusters.Random.OneIn(6) ? _clusters.Random.Pick(_clusters.Names) : null;
        using var cancellation = new CancellationTokenSource(Timeout.InfiniteTimeSpan, program.Process.Time);
        if (_clusters.Programs.HasFaults) cancellation.CancelAfter(_clusters.Random.Below(s_maxCancelDelay));
        try
        {
            var growth = new JournalGrowth(program.CreateRouter(configuresAll: true)) { FirstEndpoints = JournalMap.FirstClusterName };
            _map = await growth.AddAsync(name, endpoints: name, sourceCluster, cancellation.Token);
            _added.Add(name);
        }
        catch (OperationCanceledException)
        {
            _interruptions++;
        }

        await program.Process.DelayAsync(s_maxOperatorPause);
    }

    private void Settle()
    {
        RunUntil(() => _added.Count == _clusters.All.Length - 1 ? null : "a cluster is not added");
        var wanted = _writers.Acknowledged + (2 * _ledger.Ids.Length);
        RunUntil(() => _writers.Acknowledged < wanted ? "the journal stores no events" : null);
        RunUntil(() => _erasures?.Completed == 0 ? "no erasure ends" : null);
        _writers.IsStopping = true;
        _projections.IsStopping = true;
        RunUntil(_projections.FindMissing);
        _clusters.StopPrograms();
        // The cluster may have had no leader at the time that was chosen for its backup.
        if (!_restore.HasBackup) _restore.SaveBackup();
        RunUntil(() => _restore.HasBackup ? null : "no backup is saved");
        _restore.Begin();
        RunUntil(() => _restore.IsDone ? null : "the restored cluster is not accepted");
    }

    private void RunUntil(Func<string?> findUnmetCondition)
    {
        var cluster = _clusters.All[0];
        var end = cluster.Now + TimeSpan.FromSeconds(SettleSeconds);
        while (findUnmetCondition() is { } obstacle)
        {
            _clusters.Programs.Host.ThrowIfRanOnOtherThread();
            if (cluster.Now > end) throw new GuaranteeViolationException("Liveness", $"after {SettleSeconds} virtual seconds, {obstacle}");
            cluster.RunFor(s_pollPeriod);
        }
    }
}
