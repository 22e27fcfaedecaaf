using ActorQuorum.Core;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Platform.Files;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.TestKit.Processes;
using Akka.Actor;

namespace ActorQuorum.TestKit.Faults;

/// <summary>
/// Implements each <see cref="FaultKind"/> on a simulated cluster. The <see cref="Nemesis"/> (the random fault injector) chooses a fault, a
/// node and a duration, and this class starts the fault and schedules its end.
/// </summary>
/// <param name="cluster">The cluster.</param>
/// <param name="random">The source of the fault's random parameters.</param>
/// <param name="after">Schedules an action after a virtual delay. The action is skipped if the fault phase has ended by then.</param>
internal sealed partial class FaultActions(SimulatedCluster cluster, SplitMix64 random, Action<TimeSpan, Action> after)
{
    /// <summary>
    /// The <c>Doublings</c> constants spread a random value over several orders of magnitude: a constant of N doubles a minimum between 0
    /// and N - 1 times. For example, 9 gives a latency of 4, 8, 16, and so on up to 1,024 ms.
    /// </summary>
    private const int LatencyDoublings = 9;
    private const int MinTurnDelayMilliseconds = 10;
    private const int TurnDelayDoublings = 4;
    private const int MaxExtraIsolationMilliseconds = 1000;
    private const int MaxTransferMilliseconds = 400;
    private const int MaxKillDelayMilliseconds = 300;
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan MaxWallClockError = TimeSpan.FromDays(60 * 365);
    private readonly SortedSet<int> _downNodes = [];

    /// <summary>
    /// For each node number, the time until which a fault may delay that node's background work. The log corruption fault uses it to tell
    /// whether a node has had time to become idle.
    /// </summary>
    private readonly Dictionary<int, TimeSpan> _delayedUntil = [];

    /// <summary>Whether a fault has stopped the node, and will restart it.</summary>
    public bool IsDown(SimulatedNode node) => _downNodes.Contains(node.Number);

    public void Begin(FaultKind fault, SimulatedNode node, TimeSpan duration)
    {
        cluster.Coverage.Faults++;
        if (fault is FaultKind.Pause or FaultKind.FullDisk or FaultKind.Starvation or FaultKind.StalledActor)
            RecordDelay(node, duration);
        switch (fault)
        {
            case FaultKind.Crash: Kill(node, CrashMode.ProcessOnly, duration); break;
            case FaultKind.PowerLoss: Kill(node, random.PickPowerFailure(), duration); break;
            case FaultKind.Partition: PartitionNetwork(node, duration); break;
            case FaultKind.OneWayCut: CutOneWay(node, duration); break;
            case FaultKind.Loss: BeginNetworkFault(() => cluster.Network.Links.LostPerThousand = (int)random.Below(200), duration); break;
            case FaultKind.Duplication:
                BeginNetworkFault(() => cluster.Network.DuplicatedPerThousand = (int)random.Below(200), duration);
                break;
            case FaultKind.Delay:
                BeginNetworkFault(
                    () => cluster.Network.Links.MaxLatency = TimeSpan.FromMilliseconds(4 * random.PickPowerOfTwo(LatencyDoublings)),
                    duration);
                break;
            case FaultKind.Reordering:
                BeginNetworkFault(() => cluster.Network.ReorderedPerThousand = (int)random.Below(200), duration);
                break;
            case FaultKind.Pause: if (node.IsRunning) PauseProcess(node, duration / 2); break;
            case FaultKind.SlowDisk: SlowDown(node, duration * 2); break;
            case FaultKind.FlushFailure: if (node.IsRunning) FailFlush(node); break;
            case FaultKind.FullDisk: Fill(node, duration); break;

            // Up to five percent in either direction.
            case FaultKind.ClockDrift: node.ClockDriftPerMillion = random.Below(100_001) - 50_000; break;
            case FaultKind.Wipe: Wipe(node); break;
            case FaultKind.DamageLog: CorruptLog(node, duration); break;
            case FaultKind.Reset: Reset(node, duration); break;

            // A solo node leaves its cluster and runs as a new single-node cluster for a while.
            case FaultKind.Solo: MakeSolo(node, duration); break;
            case FaultKind.Starvation: Starve(node, duration); break;
            case FaultKind.HandOver: if (node.IsRunning) cluster.HandOver(node); break;
            case FaultKind.InterruptedChange: InterruptChanges(duration); break;
            case FaultKind.FlipBit: FlipBit(node); break;
            case FaultKind.CleanStop: StopCleanly(node, duration); break;

            // Restarts the node from an older copy of its data directory.
            case FaultKind.OldCopy: (_oldCopies ??= new(cluster, random, after, this)).Begin(node, duration); break;
            case FaultKind.HungDisk: HangDisk(node, duration * 2, isOnlyLog: random.OneIn(2)); break;
            case FaultKind.WallClock: SetWallClock(node); break;
            case FaultKind.Restore: BackUpAndRestore(node, duration); break;
            case FaultKind.StraySnapshot: SendStraySnapshot(node, duration); break;
            case FaultKind.StalledActor: StallActor(node, duration); break;
            case FaultKind.DamageValues: new ValueCorruptionFault(cluster, random, after, this, node).Begin(duration); break;
            case FaultKind.LoseFiles: LoseFiles(node, duration); break;
            case FaultKind.InterruptedReclaim: InterruptReclaim(node, cluster.Now + duration, duration); break;
            default: throw new ArgumentOutOfRangeException(nameof(fault), fault, "no such fault");
        }
    }

    /// <summary>
    /// Ends all faults and restarts every stopped node, except those that the test has taken out of service on purpose. No simulation step
    /// runs, so <see cref="MinimalQuorumCheck"/> can still stop or cut off nodes before they have helped the others.
    /// </summary>
    public void EndAll()
    {
        cluster.Heal();
        EndSoloRuns();
        foreach (var fileLoss in _fileLosses) fileLoss.End();
        foreach (var node in cluster.Nodes)
        {
            node.DiskLatency = DiskLatency.Fast;
            node.ClockDriftPerMillion = 0;
            node.MaxTurnDelay = TimeSpan.Zero;
            cluster.FillDisk(node, long.MaxValue);
            node.Disk.CancelFaults();
            if (node.IsOutOfService || (node.IsRunning && !IsDown(node))) continue;
            if (node.HasProcess) cluster.Crash(node, CrashMode.ProcessOnly);
            cluster.Restart(node);
        }
    }

    /// <summary>Kills a process and schedules its restart.</summary>
    public void TakeDown(SimulatedNode node, CrashMode mode, TimeSpan duration)
    {
        if (node.IsOutOfService || !_downNodes.Add(node.Number)) return;
        if (node.IsRunning && node.Core.Log.DurableIndex < node.Core.Log.LastIndex) cluster.Coverage.CrashesMidWrite++;
        cluster.Crash(node, mode);
        after(duration, () => StartNode(node));
    }

    /// <summary>
    /// Kills a process. Half of the time the disk is slowed down first, so that the crash falls between a write and its flush.
    /// </summary>
    private void Kill(SimulatedNode node, CrashMode mode, TimeSpan duration)
    {
        if (random.OneIn(2))
        {
            TakeDown(node, mode, duration);
            return;
        }

        node.DiskLatency = DiskLatency.Slow;
        after(TimeSpan.FromMilliseconds(random.Below(MaxKillDelayMilliseconds)), () =>
        {
            node.DiskLatency = DiskLatency.Fast;
            TakeDown(node, mode, duration);
        });
    }

    /// <summary>
    /// Pauses a process. Half of the time the node also stays isolated for a while after the pause, so that a deposed leader does
    /// not immediately learn of its successor.
    /// </summary>
    private void PauseProcess(SimulatedNode node, TimeSpan duration)
    {
        cluster.Pause(node, duration);
        if (random.OneIn(2))
            BeginNetworkFault(
                () => cluster.Isolate(node), duration + TimeSpan.FromMilliseconds(random.Below(MaxExtraIsolationMilliseconds)));
    }

    /// <summary>Stops a node gracefully. If its disk is too slow, the scheduled restart interrupts the shutdown.</summary>
    private void StopCleanly(SimulatedNode node, TimeSpan duration)
    {
        if (!node.IsRunning || !_downNodes.Add(node.Number)) return;
        cluster.HandOver(node);
        var timeout = TimeSpan.FromMilliseconds(random.Below(MaxTransferMilliseconds));
        after(timeout, () => cluster.Stop(node));
        after(timeout + duration, () =>
        {
            // Half of the machines lose power before the restart, so that unflushed data is lost.
            if (!node.HasProcess && random.OneIn(2)) node.Disk.Crash(random.PickPowerFailure());
            StartNode(node);
        });
    }

    /// <summary>Restarts a node that a fault has taken down.</summary>
    public void StartNode(SimulatedNode node)
    {
        try
        {
            if (node.HasProcess) cluster.Crash(node, CrashMode.ProcessOnly);
            if (!node.IsOutOfService) cluster.Restart(node);
            _downNodes.Remove(node.Number);
        }
        catch (DiskFullException)
        {
            // Starting a node also needs disk space. Retry until there is enough.
            cluster.Crash(node);
            after(RetryPause, () => StartNode(node));
        }
    }

    /// <summary>
    /// Partitions the network. Half of the time the node is placed in the minority, so that it loses its quorum if it is the
    /// leader.
    /// </summary>
    private void PartitionNetwork(SimulatedNode node, TimeSpan duration)
    {
        var isMinority = random.OneIn(2);

        // The number of other nodes that can join the node's side while it remains a minority.
        var remainingMinority = (cluster.Nodes.Count - 1) / 2 - 1;
        bool IsOnTargetSide(SimulatedNode other) =>
            other == node || (random.OneIn(2) && (!isMinority || remainingMinority-- > 0));
        Split(IsOnTargetSide, duration);
    }

    /// <summary>Partitions the network into the nodes that satisfy the condition and the others.</summary>
    private void Split(Func<SimulatedNode, bool> isOnOneSide, TimeSpan duration)
    {
        var sides = cluster.Nodes.GroupBy(isOnOneSide, node => node.Name).Select(side => side.ToArray()).ToArray();
        BeginNetworkFault(() => cluster.AddPartition(sides), duration);
    }

    private void CutOneWay(SimulatedNode node, TimeSpan duration) =>
        BeginNetworkFault(() => cluster.CutOneWay(node, random.Pick(cluster.Nodes)), duration);

    /// <summary>
    /// Starts a network fault. When its duration has elapsed, the whole network heals, which also ends overlapping faults.
    /// </summary>
    public void BeginNetworkFault(Action begin, TimeSpan duration)
    {
        begin();
        after(duration, () =>
        {
            cluster.Heal();
            cluster.Coverage.PartitionsHealed++;
        });
    }

    private void RecordDelay(SimulatedNode node, TimeSpan duration) =>
        _delayedUntil[node.Number] = new[] { cluster.Now + duration, _delayedUntil.GetValueOrDefault(node.Number) }.Max();

    /// <summary>
    /// Makes the node's wall clock wrong for the rest of the run, including the liveness phase, because progress must not depend on
    /// wall-clock time.
    /// </summary>
    /// <remarks>
    /// The fault is skipped during the bootstrap. An initial member that then lost its disk could return with a lower incarnation
    /// (directory ID), which the others would ignore forever. Assumption: no disk is lost during the bootstrap.
    /// </remarks>
    private void SetWallClock(SimulatedNode node)
    {
        if (cluster.Committed == 0) return;
        var error = random.OneIn(2) ? TimeSpan.FromHours(1) : random.Below(MaxWallClockError);
        node.Machine.WallClockError = random.OneIn(2) ? error : -error;
        cluster.TraceFault(
            "wall-clock", node, $"the wall clock of {node.Name} is wrong by {node.Machine.WallClockError.TotalHours:F0} hours");
    }

    /// <summary>Simulates CPU starvation: each run of an actor's mailbox (a <i>turn</i>) starts after a random delay.</summary>
    private void Starve(SimulatedNode node, TimeSpan duration)
    {
        node.MaxTurnDelay = TimeSpan.FromMilliseconds(MinTurnDelayMilliseconds * random.PickPowerOfTwo(TurnDelayDoublings));
        after(duration, () => node.MaxTurnDelay = TimeSpan.Zero);
    }

    /// <summary>
    /// Suspends one actor of a node while the node's Raft state machine keeps running. If the node is the leader, it loses and regains the
    /// leadership in the meantime, so that the actor resumes with state that is two terms out of date.
    /// </summary>
    private void StallActor(SimulatedNode node, TimeSpan duration)
    {
        if (!node.IsRunning) return;
        var actors = node.Actors!.Host;
        var actor = random.Below(4) switch { 0 => actors.Storage, 1 => actors.Maintenance, _ => actors.Node };
        cluster.TraceFault(
            "stalled-actor", node, $"the actor {actor.Path.Name} of {node.Name} stalls for {duration.TotalMilliseconds:F0} ms");
        node.Machine.Clock.Process!.Stall(actor.Path, duration);
        if (node.Role != Role.Leader) return;

        // Transfer the leadership to another node, and later back to this one.
        after(duration / 4, () => actors.Election.Tell(HandOver.Instance));
        after(duration * 3 / 4, () => cluster.Leader?.Actors!.HandOver(node.Id));
    }
}
