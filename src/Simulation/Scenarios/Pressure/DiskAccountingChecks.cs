using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Proofs.Pressure;

/// <summary>
/// Checks the nodes' disk space accounting in a <see cref="PressureRun"/>: a node must not underestimate the size of its files,
/// overestimate its free space, fill its disk completely, or write far more than the load requires (write amplification).
/// </summary>
internal sealed class DiskAccountingChecks(PressureContext context, PressureFaults faults)
{
    private const string Guarantee = "AccountsCountAll";

    /// <summary>
    /// The garbage (bytes of compacted data that still occupy files) that background maintenance may leave in a store of any size.
    /// </summary>
    private const int GarbageBytes = PressureSettings.SegmentBytes;

    /// <summary>
    /// The tolerance for a node's figure of its free space, which it may have measured between two of this checker's samples.
    /// </summary>
    private const int UnmeasuredBytes = PressureSettings.SegmentBytes / 8;

    /// <summary>
    /// The maximum write amplification. The median over all seeds is 3, and small keys on nearly full disks cause the most.
    /// </summary>
    private const int MaxWriteAmplification = 20;

    /// <summary>
    /// How many times a node may additionally write its whole disk, because a fault can make it fetch or rewrite its entire store
    /// regardless of the load.
    /// </summary>
    private const int DiskRewrites = 10;

    private static readonly TimeSpan s_samplePeriod = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// How long files must stay unchanged to count as idle. This is longer than background maintenance waits for a snapshot, and longer
    /// than the interval at which a node measures its disk.
    /// </summary>
    private static readonly TimeSpan s_idleTime = TimeSpan.FromSeconds(7);

    private readonly SimulatedCluster _cluster = context.Cluster;

    /// <summary>Reports a violation whenever a node fills its disk, unless another application shares that disk.</summary>
    public void WatchForOverflows()
    {
        foreach (var node in _cluster.Nodes)
        {
            node.Disk.DiskFull = path =>
            {
                if (!faults.IsShared(node)) context.Report("DisksNeverOverflow", $"{node.Name} has filled its disk with {path}");
            };
        }
    }

    /// <summary>
    /// Runs until the value files and SSTables stop changing, and then compares their sizes with each node's own accounting.
    /// </summary>
    /// <returns>False if background maintenance was still active after <paramref name="within"/>.</returns>
    public bool CheckWhenIdle(TimeSpan within)
    {
        var deadline = context.Now + within;
        var changedAt = context.Now;
        var files = ListFiles();
        var processes = ListProcesses();
        var mostFreeBytes = _cluster.Nodes.ToDictionary(node => node, _ => 0L);
        while (context.Now - changedAt < s_idleTime)
        {
            if (context.Now >= deadline) return false;
            _cluster.RunFor(s_samplePeriod);
            var current = ListFiles();

            // A node can crash and restart between two samples, and has then not measured its disk yet.
            var hasRestarted = !processes.SequenceEqual(ListProcesses());
            var hasChanged = hasRestarted || !current.SequenceEqual(files) || _cluster.Nodes.Any(IsUnsettled);
            if (hasChanged) changedAt = context.Now;
            (files, processes) = (current, ListProcesses());
            foreach (var node in _cluster.Nodes)
                mostFreeBytes[node] = Math.Max(hasChanged ? 0 : mostFreeBytes[node], node.Disk.GetFreeBytes(node.ValueDirectory));
        }

        foreach (var node in _cluster.Nodes) Check(node, mostFreeBytes[node]);
        context.Count(PressureEvent.AccountCheck);
        return true;
    }

    /// <summary>
    /// Checks that the bytes written stay proportional to the load, even on a disk so full that reclaiming any garbage seems worthwhile.
    /// </summary>
    public void CheckWrittenBytes(long acceptedBytes)
    {
        var writtenBytes = _cluster.Nodes.Max(node => node.Disk.WrittenBytes);
        if (writtenBytes > (MaxWriteAmplification * acceptedBytes) + (DiskRewrites * context.Shape.DiskBytes))
            context.Report("UpkeepIsProportional", $"a node has written {writtenBytes} bytes for a load of {acceptedBytes}");
    }

    /// <summary>
    /// Whether the node is down, shares its disk, or has pending work that changes no file for a while: a slow merge (LSM compaction), or
    /// deleted journal events that await compaction.
    /// </summary>
    private bool IsUnsettled(SimulatedNode node)
    {
        if (!node.IsRunning || faults.IsShared(node)) return true;
        var index = node.View.Index;

        // Older holds the on-disk layers of the key index. A sorted run with pending inputs is the output of an unfinished merge.
        var isMerging = index.Older.All.Any(layer => layer is SortedRun { PendingInputs: > 0 });
        return isMerging || index.Journals.LastChange > index.Journals.Compacted;
    }

    private List<object?> ListProcesses() => [.. _cluster.Nodes.Select(node => node.Actors)];

    private List<(string Path, int Length)> ListFiles() =>
        [.. _cluster.Nodes.SelectMany(node => node.Disk.FilesUnder(node.ValueDirectory))];

    private void Check(SimulatedNode node, long freeBytes)
    {
        var state = node.Actors!.View.State;
        var fileBytes = node.Disk.FilesUnder(node.ValueDirectory).Sum(file => (long)file.Length);

        // The files may exceed the node's own figure (FootprintBytes) by half the size of the values in use, because a node reclaims value
        // files only once their garbage reaches that size.
        if (fileBytes > state.FootprintBytes + (state.View.Keys.Sizes.DiskBytes / 2) + GarbageBytes)
            context.Report(Guarantee, $"{node.Name} counts {state.FootprintBytes} bytes for its store, but the files take {fileBytes}");
        var diskSpace = node.DiskSpace;
        if (diskSpace.FreeBytes > freeBytes + UnmeasuredBytes)
            context.Report(Guarantee, $"{node.Name} counts {diskSpace.FreeBytes} free bytes, but its disk had at most {freeBytes}");
        if (diskSpace.LimitBytes > context.Shape.DiskBytes - PressureSettings.ReserveBytes)
            context.Report(Guarantee, $"{node.Name} permits a store of {diskSpace.LimitBytes} bytes, which leaves no reserve on its disk");
    }
}
