using ActorQuorum.Core;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Faults;

/// <summary>
/// Makes all disks of a simulated cluster behave like Windows, where other processes such as virus scanners and backup tools hold random
/// files open. It checks that a running node never blocks on deleting an obsolete file, and that the node deletes the file once it is
/// released.
/// </summary>
internal sealed class WindowsDisks : SimulatedAgent
{
    private const int SeedsPerWindows = 4;

    private static readonly TimeSpan s_period = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan s_maxScan = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan s_maxBackup = TimeSpan.FromSeconds(20);

    private readonly SimulatedCluster _cluster;
    private readonly SplitMix64 _random;

    public WindowsDisks(SimulatedCluster cluster, ulong seed)
        : base(cluster.Simulation)
    {
        _cluster = cluster;
        _random = new(seed ^ 0x4E1D_F11E);
        HoldRandomFiles();
    }

    public static bool IsEnabledFor(ulong seed) => new SplitMix64(seed ^ 0x3140_0575).OneIn(SeedsPerWindows);

    /// <summary>Releases all held files, and waits until the nodes have deleted those that they could not delete before.</summary>
    /// <exception cref="TimeoutException">A file could not be deleted in time.</exception>
    public void Finish(double seconds)
    {
        IsStopped = true;
        foreach (var node in _cluster.Nodes) node.Disk.Windows?.ReleaseAll();
        _cluster.RunUntil(
            () => !_cluster.Members.SelectMany(node => node.Disk.Windows?.Undeleted ?? []).Any(Path.HasExtension),
            "every file that another program held is deleted", seconds);
    }

    private void HoldRandomFiles()
    {
        foreach (var node in _cluster.Nodes)
        {
            // A fault may have replaced the disk, so attach the file holders again if they are missing.
            var holders = node.Disk.Windows ??= CreateHolders(node);
            holders.AdvanceTime(s_period);
            if (!_random.OneIn(4) || node.Disk.Paths is not [_, ..] paths) continue;
            var path = _random.Pick(paths);

            // Simulate a backup tool. It cannot exclude writers from a file that the node already has open.
            holders.Hold(path, _random.Between(s_period, s_maxBackup), allowsWriters: node.Disk.IsOpen(path) || _random.OneIn(2));
        }

        After(s_period, HoldRandomFiles);
    }

    private ExternalFileHolders CreateHolders(SimulatedNode node)
    {
        var holders = new ExternalFileHolders();
        holders.Written = path =>
        {
            if (!IsStopped && _random.OneIn(4)) holders.Hold(path, _random.Below(s_maxScan), allowsWriters: false);
        };
        holders.DeleteWaits = (path, time) =>
        {
            // A running node may wait for a short virus scan, but not for a backup tool that holds a log, snapshot, value or index file.
            if (node.IsRunning && time > s_maxScan && Path.GetExtension(path) is ".wal" or ".snap" or ".val" or ".idx")
                throw new GuaranteeViolationException("HeldFilesDelayNothing", $"{node.Name} waits {time} to delete {path}");
        };
        return holders;
    }
}
