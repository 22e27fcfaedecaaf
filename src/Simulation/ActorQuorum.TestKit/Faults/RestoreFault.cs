using ActorQuorum.Core;
using ActorQuorum.Core.Clusters;
using ActorQuorum.Requests;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.TestKit.Faults;

/// <summary>
/// The simulator's <see cref="FaultKind.Restore"/> fault: reads several backups concurrently from a running node, and restores one of them
/// on a random node after the cluster has made further progress. That node runs as a fork (a restore drill) for a while, and then
/// rejoins.
/// </summary>
internal sealed class RestoreFault(SimulatedCluster cluster, SplitMix64 random, Action<TimeSpan, Action> after, FaultActions actions)
{
    private const int Readers = 3;
    private bool _hasBackup;

    public void Begin(SimulatedNode source, TimeSpan duration)
    {
        if (!source.IsRunning) return;

        // Remember the node's actors, which a restart replaces, so that Read can detect a restart. Only the first backup that can be read
        // is restored. The empty callback ignores a failure to open a backup.
        var actors = source.Actors!;
        for (var reader = 0; reader < Readers; reader++)
        {
            var readingTime = random.Below(duration / 2);
            actors.Export(new(export => cluster.Simulation.After(readingTime, () => Read(export)), static (_, _) => { }));
        }

        void Read(SnapshotExport export)
        {
            if (source.Actors != actors || !source.IsRunning) return;
            using var open = export;
            if (_hasBackup || export.Aborted.IsCancellationRequested) return;
            var backup = new byte[export.SizeBytes];
            try
            {
                export.Read(0, backup);
            }

            // A backup may fail if another fault has corrupted one of the node's value files.
            catch (QuorumException rejection) when (rejection.Error == QuorumError.Refused && source.Values.WasCorrupted)
            {
                return;
            }

            _hasBackup = true;
            after(duration / 2, () => Restore(backup, duration));
        }
    }

    private void Restore(byte[] backup, TimeSpan duration)
    {
        var node = random.Pick(cluster.Nodes);

        // The restore destroys the node's data, which the cluster must be able to survive. The node must also store its data on disk, and
        // be an initial member.
        if (!actions.CanSurviveDiskLoss(node) || !node.IsDurable || node.Identity.IsJoining) return;
        actions.StopForMaintenance(node);
        actions.RunSolo(cluster.RestoreBackup(node, backup, ClusterIntent.Fork), duration);
    }
}
