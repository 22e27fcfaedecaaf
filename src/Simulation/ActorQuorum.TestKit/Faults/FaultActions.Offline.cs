using ActorQuorum.Core.Clusters;
using ActorQuorum.Requests;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.TestKit.Faults;

// The simulator's faults that replace a node's data directory: deleted log files, a reset, a restored backup, and going solo (forming a
// new single-node cluster, like etcd's --force-new-cluster). To the cluster, each of them looks like a lost disk.
internal sealed partial class FaultActions
{
    private const int BackupReaders = 3;

    private readonly List<SoloRun> _soloRuns = [];
    private readonly List<FileLossFault> _fileLosses = [];
    private OldCopyFault? _oldCopies;

    /// <inheritdoc cref="OldCopyFault.RestoreFormerSoleVoter"/>
    public bool RestoreFormerSoleVoter() => _oldCopies?.RestoreFormerSoleVoter() == true;

    private void LoseFiles(SimulatedNode node, TimeSpan duration)
    {
        if (!MayLoseData(node, DataLoss.Total) || !node.IsDurable) return;
        var fileLoss = new FileLossFault(cluster, random, after, this, node);
        if (!fileLoss.TryBegin(duration)) return;
        _fileLosses.Add(fileLoss);
        _downNodes.Add(node.Number);
    }

    /// <summary>
    /// Resets the node's data directory, as <c>aq reset</c> does. The node rejoins under its old name and never forms a new cluster.
    /// </summary>
    private void Reset(SimulatedNode node, TimeSpan duration)
    {
        if (!MayReset(node)) return;
        StopForMaintenance(node);
        cluster.Reset(node);
        after(duration, () => StartNode(node));
    }

    /// <summary>
    /// Whether the node stores its data on disk, and a majority exists that can accept it again after a reset. None exists before the
    /// bootstrap, which needs all initial members and in which a reset node takes no part.
    /// </summary>
    private bool MayReset(SimulatedNode node) => node.IsDurable && cluster.Committed > 0 && MayLoseData(node, DataLoss.Total);

    /// <summary>Runs the node solo for twice the fault's duration, and then makes it rejoin. Skips nodes with an empty log.</summary>
    /// <remarks>
    /// A node with corrupt values is skipped too, because it would have the only copy. Assumption: a disk keeps what it has flushed.
    /// </remarks>
    private void MakeSolo(SimulatedNode node, TimeSpan duration)
    {
        if (!MayReset(node) || node.DurableIndex == 0 || node.Values.HasCorruption) return;
        StopForMaintenance(node);
        RunSolo(cluster.MakeSolo(node), duration);
    }

    /// <summary>
    /// Runs a node as its own cluster for twice <paramref name="duration"/>, and then returns it to its original cluster.
    /// </summary>
    private void RunSolo(SimulatedNode soloNode, TimeSpan duration)
    {
        var soloRun = new SoloRun(cluster, random, after, soloNode);
        _soloRuns.Add(soloRun);
        soloRun.Begin();
        after(duration * 2, () =>
        {
            _soloRuns.Remove(soloRun);
            StartNode(soloRun.Rejoin());
        });
    }

    /// <summary>Returns all solo nodes to their clusters before the final checks.</summary>
    private void EndSoloRuns()
    {
        foreach (var soloRun in _soloRuns) soloRun.Rejoin();
        _soloRuns.Clear();
    }

    /// <summary>Stops the node and frees disk space, so that its data directory can be modified.</summary>
    public void StopForMaintenance(SimulatedNode node)
    {
        _downNodes.Add(node.Number);
        cluster.Crash(node, random.PickCrashMode());
        cluster.FillDisk(node, long.MaxValue);
    }

    /// <summary>
    /// Reads several backups concurrently from a running node, and restores one of them on a random node after the cluster has made further
    /// progress. That node runs as a fork (a restore drill) for a while, and then rejoins.
    /// </summary>
    private void BackUpAndRestore(SimulatedNode source, TimeSpan duration)
    {
        if (!source.IsRunning) return;

        // Only the first backup that can be read is restored.
        var hasBackup = false;
        for (var reader = 0; reader < BackupReaders; reader++) source.ReadBackupAfter(random.Below(duration / 2), Read);

        void Read(SnapshotExport export)
        {
            if (hasBackup) return;
            var backup = new byte[export.SizeBytes];
            try
            {
                export.Read(0, backup);
            }

            // A backup may fail if another fault has corrupted one of the node's value files. Assumption: a disk keeps what it has flushed.
            catch (QuorumException rejection) when (rejection.Error == QuorumError.Refused && source.Values.WasCorrupted)
            {
                return;
            }

            hasBackup = true;
            after(duration / 2, () => Restore(backup, duration));
        }
    }

    private void Restore(byte[] backup, TimeSpan duration)
    {
        var node = random.Pick(cluster.Nodes);

        // The node must be an initial member, because a node rejects a restored directory while its configuration says to join a cluster.
        if (!MayReset(node) || node.Identity.IsJoining) return;
        StopForMaintenance(node);
        RunSolo(cluster.RestoreBackup(node, backup, ClusterIntent.Fork), duration);
    }
}
