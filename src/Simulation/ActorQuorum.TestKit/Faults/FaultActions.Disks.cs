using ActorQuorum.Durability.Values;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Faults;

// The disk and memory faults of the simulator: slow, hung, full and lost disks, failed flushes, and corruption of the log or of a value in
// memory.
internal sealed partial class FaultActions
{
    private const int MinLogBytesToCorrupt = 4096;
    private const int SlowDiskDoublings = 7;
    private const int SlowDiskSpread = 40;
    private static readonly TimeSpan MinSlowLatency = TimeSpan.FromMilliseconds(25);
    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(1.5);
    private static readonly TimeSpan IsolationTime = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan WipePause = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan ReclaimPollPeriod = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan MaxReclaimTime = TimeSpan.FromMilliseconds(600);

    private void HangDisk(SimulatedNode node, TimeSpan duration, bool isOnlyLog)
    {
        cluster.TraceFault("hung-disk", node, $"the disk of {node.Name} hangs for {duration.TotalMilliseconds:F0} ms");
        RecordDelay(node, duration);
        node.Machine.HangDisk(duration, isOnlyLog);
    }

    /// <summary>
    /// Slows a disk down by a random amount, anywhere between a healthy disk and a hung one. Half of the time the latency also varies
    /// widely between operations.
    /// </summary>
    private void SlowDown(SimulatedNode node, TimeSpan duration)
    {
        var max = MinSlowLatency * random.PickPowerOfTwo(SlowDiskDoublings);
        node.DiskLatency = new(random.OneIn(2) ? max / 2 : max / SlowDiskSpread, max);
        RecordDelay(node, duration + (2 * max));
        after(duration, () => node.DiskLatency = DiskLatency.Fast);
    }

    /// <summary>
    /// Makes a flush fail. The next flush is nearly always the log's, so half of the faults target the next flush of a value file (a file
    /// that holds large values) instead.
    /// </summary>
    private void FailFlush(SimulatedNode node)
    {
        cluster.FailNextFlush(node);
        if (node.Values.Store is { Files.IsEmpty: false } && random.OneIn(2)) node.Disk.FailNextFlush(ValueFiles.Suffix);
    }

    /// <summary>
    /// Cuts the power while the node reclaims the disk space of compacted values. It polls until the node is writing an index file (an
    /// SSTable) or has marked a value file for deletion (<c>Retired</c>). The crash then hits while values are being copied, a snapshot is
    /// being written or files are being deleted.
    /// </summary>
    private void InterruptReclaim(SimulatedNode node, TimeSpan deadline, TimeSpan duration)
    {
        if (cluster.Now >= deadline || node.Values.Store is not { } store) return;
        var writesIndex = store.Files.Indexes.Any(file => file.State == ValueFileState.Open);
        if (!writesIndex && !store.Files.All.Any(file => file.State == ValueFileState.Retired))
        {
            after(ReclaimPollPeriod, () => InterruptReclaim(node, deadline, duration));
            return;
        }

        after(random.Below(MaxReclaimTime / random.PickPowerOfTwo(LatencyDoublings)), () =>
        {
            if (IsDown(node) || node.Values.Store != store) return;
            cluster.Coverage.Values.InterruptedReclaims++;
            TakeDown(node, random.PickPowerFailure(), duration / 2);
        });
    }

    private void Fill(SimulatedNode node, TimeSpan duration)
    {
        cluster.FillDisk(node, random.Below(20_000));
        after(duration, () => cluster.FillDisk(node, long.MaxValue));
    }

    private void Wipe(SimulatedNode node)
    {
        if (!MayLoseData(node, DataLoss.Total)) return;
        _downNodes.Add(node.Number);
        cluster.Crash(node);
        LoseDisk(node);
        after(WipePause, () => StartNode(node));
    }

    /// <summary>
    /// Corrupts a log. If the fault is long enough, the node is isolated first, so that its log becomes idle and a sync mark (a record that
    /// the preceding bytes are durable) covers even the last batch.
    /// </summary>
    private void CorruptLog(SimulatedNode node, TimeSpan duration)
    {
        if (duration < IsolationTime)
        {
            CorruptLog(node);
            return;
        }

        after(IsolationTime, () => CorruptLog(node));
        BeginNetworkFault(() => cluster.Isolate(node), IsolationTime);
    }

    /// <summary>
    /// Crashes a node and flips a bit in its log. The node must then fail to start, because it has lost acknowledged entries.
    /// </summary>
    private void CorruptLog(SimulatedNode node)
    {
        if (!MayLoseData(node, DataLoss.Total) || !node.IsDurable) return;
        var segments = node.Disk.FilesUnder(node.LogDirectory);
        if (segments.Count == 0) return;
        var (path, length) = random.Pick(segments);
        if (length < MinLogBytesToCorrupt) return;

        // Choose an offset in the first quarter of the segment, because those bytes have usually been flushed.
        var offset = random.Below(length / 4);
        var bit = (int)random.Below(8);

        // A node detects corruption only in bytes that it knows were durable. That holds for all earlier segments, but in the last segment
        // only up to the latest sync mark.
        if (path == segments[^1].Path)
        {
            var recordedLog = node.RecordedLog!;
            var earlierBytes = recordedLog.SizeBytes - length;
            if (IsIdle(node))
            {
                // In an idle log, a sync mark also covers the last batch, so corrupt that batch.
                var start = Math.Max(recordedLog.LastBatch.Start - earlierBytes, 0);
                offset = start + offset % (recordedLog.LastBatch.End - earlierBytes - start);
            }
            else if (offset + earlierBytes >= recordedLog.MarkedBytes)
            {
                // Skip the fault, because corruption after the last sync mark is indistinguishable from an incomplete write
                // (docs/internals/storage.md). Even a low offset can be past that mark if the last batch is large. Assumption: a disk keeps
                // what it has flushed.
                return;
            }
        }

        _downNodes.Add(node.Number);
        cluster.Crash(node);
        node.Disk.FlipBit(path, offset, bit);
        try
        {
            cluster.Restart(node);
        }
        catch (IOException)
        {
            cluster.Coverage.DamageRefused++;
            LoseDisk(node);
            after(WipePause, () => StartNode(node));
            return;
        }

        throw new GuaranteeViolationException("DamageIsRefused", $"{node.Name} started although a durable bit of its log was flipped");
    }

    /// <summary>
    /// Corrupts a value in memory, after creating its key if necessary. No client reads that key, because a read would return the wrong
    /// value until the corruption is detected.
    /// </summary>
    private void FlipBit(SimulatedNode node)
    {
        // Assumption: memory keeps what was written to it. The fault goes beyond that only where a majority can outvote the corrupt state.
        // A snapshot can copy that state to other members, so an even number of members could end in a tie.
        if (!IsUp(node) || !cluster.AreAllMembersHealthy || cluster.Members.Count % 2 == 0) return;
        if (node.Read(MemoryCorruption.Key) is not null)
        {
            cluster.FlipBit(node, MemoryCorruption.Key);
            return;
        }

        cluster.CompareAndSet(node, MemoryCorruption.Key, null, MemoryCorruption.Intact);
        after(RetryPause, () => FlipBit(node));
    }

    /// <summary>Whether the node has had enough time to write a sync mark after its last batch.</summary>
    private bool IsIdle(SimulatedNode node) =>
        node.RecordedLog!.LastBatchFlush is { } last && cluster.Now - last >= IdleTime
        && cluster.Now - _delayedUntil.GetValueOrDefault(node.Number) >= IdleTime;

    /// <summary>
    /// Wipes the disk. If all initial members had empty disks, such as the only one of a cluster that has grown, they would bootstrap a
    /// second cluster, so the last of them is configured to join instead (docs/internals/protocols.md, "A second cluster").
    /// </summary>
    /// <remarks>Assumption: initial members that have all lost their disks are started with <c>cluster.join</c>.</remarks>
    public void LoseDisk(SimulatedNode node)
    {
        cluster.Wipe(node);
        var initialMembers = cluster.Nodes.Where(other => node.Identity.Members.Any(member => member.Id == other.Id));
        if (!node.Identity.IsJoining && initialMembers.All(member => member.HasLostDirectory)) cluster.PrepareToJoin(node);
    }

    /// <summary>
    /// Whether a fault may destroy or roll back the node's data now, within the <see cref="DataLossLimit"/>. It may not while a bit in some
    /// member's memory is flipped, because the node could copy the corrupt state. Assumption: memory keeps what was written to it.
    /// </summary>
    public bool MayLoseData(SimulatedNode node, DataLoss loss) =>
        IsUp(node) && !cluster.HasCorruption && cluster.DataLossLimit.Allows(node, loss);

    /// <summary>Whether the node runs, and no other fault or operator is about to stop or restart it.</summary>
    private bool IsUp(SimulatedNode node) => node.IsRunning && !IsDown(node) && !node.IsOutOfService;
}
