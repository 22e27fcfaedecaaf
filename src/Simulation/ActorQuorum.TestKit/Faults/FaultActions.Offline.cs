using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.TestKit.Faults;

// The simulator's faults that replace a node's data directory: deleted log files, a reset, and going solo (forming a new single-node
// cluster, like etcd's --force-new-cluster). To the cluster, each of them looks like a lost disk.
internal sealed partial class FaultActions
{
    private readonly List<SoloRun> _soloRuns = [];
    private FileLossFault? _fileLoss;

    private void LoseFiles(SimulatedNode node, TimeSpan duration)
    {
        if (!CanSurviveDiskLoss(node) || !node.IsDurable) return;
        _fileLoss = new(cluster, random, after, this, node);
        if (_fileLoss.TryBegin(duration)) _downNodes.Add(node.Number);
    }

    /// <summary>
    /// Resets the node's data directory, as <c>aq reset</c> does. The node rejoins under its old name and never forms a new cluster. Like
    /// the other faults here, this needs a node that stores its data on disk (<c>IsDurable</c>).
    /// </summary>
    private void Reset(SimulatedNode node, TimeSpan duration)
    {
        if (!CanSurviveDiskLoss(node) || !node.IsDurable) return;
        StopForMaintenance(node);
        cluster.Reset(node);
        after(duration, () => StartNode(node));
    }

    /// <summary>Runs the node solo for twice the fault's duration, and then makes it rejoin. Skips nodes with an empty log.</summary>
    private void MakeSolo(SimulatedNode node, TimeSpan duration)
    {
        if (!CanSurviveDiskLoss(node) || !node.IsDurable || node.DurableIndex == 0) return;
        StopForMaintenance(node);
        RunSolo(cluster.MakeSolo(node), duration);
    }

    /// <summary>
    /// Runs a node as its own cluster for twice <paramref name="duration"/>, and then returns it to its original cluster.
    /// </summary>
    public void RunSolo(SimulatedNode soloNode, TimeSpan duration)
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
}
