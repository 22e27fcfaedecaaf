using ActorQuorum.Core;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.TestKit.Faults;

/// <summary>
/// The simulator's <see cref="FaultKind.LoseFiles"/> fault: deletes the current log segment of a running node, or its whole log. The node
/// must notice this and stop without appending to the deleted file. Its disk is then replaced and it restarts.
/// </summary>
internal sealed class FileLossFault(
    SimulatedCluster cluster, SplitMix64 random, Action<TimeSpan, Action> after, FaultActions actions, SimulatedNode node)
{
    private static readonly TimeSpan s_pollPeriod = TimeSpan.FromMilliseconds(20);

    /// <summary>How long to wait for the node to stop. Another fault, such as a pause, can keep it from noticing the deletion.</summary>
    private static readonly TimeSpan s_maxWait = TimeSpan.FromSeconds(3);

    /// <summary>Returns whether the deleted segment has grown. Null unless the fault is in progress.</summary>
    private Func<bool>? _hasGrown;

    /// <summary>Deletes the files. Returns false if the node has no log.</summary>
    public bool TryBegin(TimeSpan downtime)
    {
        if (node.Disk.FilesUnder(node.LogDirectory) is not [.., var current] segments) return false;
        cluster.TraceFault("lose-files", node, $"log files of {node.Name} are deleted");
        if (random.OneIn(2))
            foreach (var (path, _) in segments.SkipLast(1)) node.Disk.Unlink(path);
        var content = node.Disk.Unlink(current.Path);
        _hasGrown = () => content.Length > current.Length;
        node.HasLostFiles = true;
        Poll(cluster.Now + s_maxWait, downtime);
        return true;
    }

    /// <summary>Checks that the node has not written to the deleted segment, and replaces its disk. A second call does nothing.</summary>
    public void End()
    {
        if (_hasGrown is null) return;
        if (_hasGrown()) throw new GuaranteeViolationException("LostFilesStopTheNode", $"{node.Name} wrote to a log file that has no name");
        (node.HasLostFiles, _hasGrown) = (false, null);
        if (node.HasProcess) cluster.Crash(node);
        actions.LoseDisk(node);
    }

    private void Poll(TimeSpan deadline, TimeSpan downtime) => after(s_pollPeriod, () =>
    {
        if (node.IsRunning && cluster.Now < deadline)
        {
            Poll(deadline, downtime);
            return;
        }

        End();
        after(downtime, () => actions.StartNode(node));
    });
}
