using ActorQuorum.StateMachine.Runs;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Proofs.Pressure;

/// <summary>No account of the disk counts less than the files take, and no node fills its disk to the last byte by itself.</summary>
internal sealed class DiskAccounts(PressureContext context, PressureFaults faults)
{
    private const string Guarantee = "AccountsCountAll";

    /// <summary>Upkeep may leave this much garbage in a store of any size.</summary>
    private const int GarbageBytes = PressureSettings.SegmentBytes;

    /// <summary>A measurement can fall between two samples of the free space.</summary>
    private const int UnmeasuredBytes = PressureSettings.SegmentBytes / 8;

    /// <summary>The median of the seeds is 3. Small keys and nearly full disks need the most.</summary>
    private const int WritesPerByte = 20;

    /// <summary>A fault can make a node fetch or rewrite its whole store, whatever the load was.</summary>
    private const int DiskRewrites = 10;

    private static readonly TimeSpan s_samplePeriod = TimeSpan.FromMilliseconds(500);

    /// <summary>Longer than upkeep waits for a snapshot, and than the time between two measurements of the disk.</summary>
    private static readonly TimeSpan s_idleTime = TimeSpan.FromSeconds(7);

    private readonly SimulatedCluster _cluster = context.Cluster;

    public void WatchForOverflows()
    {
        foreach (var node in _cluster.Nodes)
        {
            node.Disk.Overflowed = path =>
            {
                if (!faults.IsShared(node)) context.Report("DisksNeverOverflow", $"{node.Name} has filled its disk with {path}");
            };
        }
    }

    /// <summary>Runs until the value and index files stop changing, and then compares them with the accounts.</summary>
    /// <returns>False if upkeep was still at work after <paramref name="within"/>.</returns>
    public bool CheckWhenIdle(TimeSpan within)
    {
        var deadline = context.Now + within;
        var changedAt = context.Now;
        var files = ListFiles();
        var mostFreeBytes = _cluster.Nodes.ToDictionary(node => node, _ => 0L);
        while (context.Now - changedAt < s_idleTime)
        {
            if (context.Now >= deadline) return false;
            _cluster.RunFor(s_samplePeriod);
            var current = ListFiles();
            var hasChanged = !current.SequenceEqual(files) || _cluster.Nodes.Any(IsUnsettled);
            if (hasChanged) changedAt = context.Now;
            files = current;
            foreach (var node in _cluster.Nodes)
                mostFreeBytes[node] = Math.Max(hasChanged ? 0 : mostFreeBytes[node], node.Disk.GetFreeBytes(node.ValueDirectory));
        }

        foreach (var node in _cluster.Nodes) Check(node, mostFreeBytes[node]);
        context.Count(PressureEvent.AccountCheck);
        return true;
    }

    /// <summary>Upkeep writes in proportion to the load, also on a disk that is so full that any garbage is worth freeing.</summary>
    public void CheckWrittenBytes(long acceptedBytes)
    {
        var writtenBytes = _cluster.Nodes.Max(node => node.Disk.WrittenBytes);
        if (writtenBytes > (WritesPerByte * acceptedBytes) + (DiskRewrites * context.Shape.DiskBytes))
            context.Report("UpkeepIsProportional", $"a node has written {writtenBytes} bytes for a load of {acceptedBytes}");
    }

    /// <summary>Deleted events take room until their compaction. A slow merge can read garbage for long, and change no file.</summary>
    private bool IsUnsettled(SimulatedNode node)
    {
        if (!node.IsRunning || faults.IsShared(node)) return true;
        var index = node.View.Index;
        var isMerging = index.Older.All.Any(layer => layer is FileRun { PendingInputs: > 0 });
        return isMerging || index.Journals.LastChange > index.Journals.Compacted;
    }

    private List<(string Path, int Length)> ListFiles() =>
        [.. _cluster.Nodes.SelectMany(node => node.Disk.FilesUnder(node.ValueDirectory))];

    private void Check(SimulatedNode node, long freeBytes)
    {
        var state = node.Actors!.View.State;
        var fileBytes = node.Disk.FilesUnder(node.ValueDirectory).Sum(file => (long)file.Length);

        // Value files are reclaimed only when their garbage is half as large as the values in use.
        if (fileBytes > state.FootprintBytes + (state.View.Keys.Sizes.DiskBytes / 2) + GarbageBytes)
            context.Report(Guarantee, $"{node.Name} counts {state.FootprintBytes} bytes for its store, but the files take {fileBytes}");
        var gauge = node.Actors.Replica.Disk!;
        if (gauge.FreeBytes > freeBytes + UnmeasuredBytes)
            context.Report(Guarantee, $"{node.Name} counts {gauge.FreeBytes} free bytes, but its disk had at most {freeBytes}");
        if (gauge.LimitBytes > context.Shape.DiskBytes - PressureSettings.ReserveBytes)
            context.Report(Guarantee, $"{node.Name} permits a store of {gauge.LimitBytes} bytes, which leaves no reserve on its disk");
    }
}
