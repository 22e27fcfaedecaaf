using ActorQuorum.Core.Clusters;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.TestKit.Cluster.Invariants.Members;

namespace ActorQuorum.TestKit.Cluster;

// Simulates the disaster recovery commands that an operator runs on a stopped node's data directory: solo (like etcd's
// --force-new-cluster), restoring a backup, and reset. A solo node is the only node of the resulting new cluster.
public sealed partial class SimulatedCluster
{
    private readonly List<ClusterHistory> _clusterHistories;
    private readonly List<SimulatedNode> _soloNodes = [];

    /// <summary>A node that was restored from a backup and has taken over the client addresses of all nodes, or null.</summary>
    internal SimulatedNode? Successor { get; set; }

    /// <summary>
    /// Turns a stopped node into a single-node cluster with a new cluster id, a higher term and a higher revision, as the
    /// <c>solo</c> command does. The old cluster continues without the node, and the new cluster has its own invariants. Use the
    /// returned node for requests, crashes and restarts.
    /// </summary>
    /// <param name="node">The node.</param>
    /// <returns>The only node of the new cluster. It is not started yet.</returns>
    public SimulatedNode MakeSolo(SimulatedNode node)
    {
        RequireStopped(node);
        TraceFault($"solo {node.Name}");
        ulong[] clusterIds = [.. _nodes.Concat(_soloNodes).Select(known => known.ClusterId)];
        var recordedLog = node.RecordedLog ?? throw new InvalidOperationException($"{node.Name} has never run, so its disk is empty");
        var snapshot = node.Snapshot?.Header.Metadata ?? SnapshotMetadata.None;
        var soloNode = node.MakeSolo(Invariants.Committed.Entries);
        Invariants.Recorder?.DiskChanged("solo", node);
        Coverage.Solos++;
        soloNode.Invariants.Add(new SoloKeepsDurableEntries(recordedLog, snapshot, clusterIds, soloNode.Invariants.Committed));
        AddSoloNode(soloNode);
        return soloNode;
    }

    /// <summary>Like <see cref="MakeSolo"/>, but the new cluster starts from a backup, as with <c>snapshot restore</c>.</summary>
    internal SimulatedNode RestoreBackup(SimulatedNode node, byte[] backup, ClusterIntent intent = ClusterIntent.Recover)
    {
        RequireStopped(node);
        TraceFault($"restore a backup on {node.Name}");
        var soloNode = node.RestoreBackup(backup, Invariants.Committed.Entries, intent);
        Invariants.Recorder?.DiskChanged("solo", node);
        Coverage.Solos++;
        Coverage.Restores++;
        AddSoloNode(soloNode);
        return soloNode;
    }

    /// <summary>Replaces the data directory of a stopped node with an older copy.</summary>
    internal void RestoreCopy(SimulatedNode node, DirectoryCopy copy)
    {
        RequireStopped(node);
        TraceFault("old-copy", node, $"an old copy replaces the directory of {node.Name}");
        Coverage.OldCopies++;
        node.RestoreCopy(copy);
    }

    /// <summary>
    /// Whether a node's data directory is stale: it lacks entries that the node has acknowledged, or the cluster has registered a newer
    /// directory (a higher incarnation) for the node.
    /// </summary>
    /// <remarks>
    /// Only the configurations of current members count, because a removed node keeps a configuration that the cluster no longer uses.
    /// </remarks>
    internal bool IsOutdated(SimulatedNode node) =>
        node.HasLostEntriesInRollback || Members.Any(other => other.Core.Membership.GetIncarnation(node.Id) > node.Incarnation);

    /// <summary>
    /// Clears a stopped node's log, term and vote and gives its data directory a new identity, as the <c>reset</c> command does.
    /// </summary>
    /// <param name="node">The node. A solo node returns to its old cluster.</param>
    /// <returns>The reset node as a member of this cluster. It has not been started yet.</returns>
    public SimulatedNode Reset(SimulatedNode node)
    {
        RequireStopped(node);
        TraceFault($"reset {node.Name}");
        node.ResetDisk();
        Coverage.Resets++;
        var member = node.OriginalNode is null ? node : node.Rejoin();
        Invariants.Recorder?.DiskChanged("reset", member);
        return member;
    }

    /// <summary>
    /// Registers a solo node with two more invariants: its terms and revisions must exceed the old cluster's, and its new entries must not
    /// reach another cluster.
    /// </summary>
    private void AddSoloNode(SimulatedNode soloNode)
    {
        _soloNodes.Add(soloNode);
        var invariants = soloNode.Invariants;

        // Going solo writes a few bootstrap entries after the inherited ones. Count those as inherited too, because two nodes that go solo
        // at the same time can write identical ones, which would look like a leak between their clusters.
        var history = new ClusterHistory(invariants.Committed, invariants.Committed.Entries.Count + OfflineNodeStore.BootstrapEntries);
        _clusterHistories.Add(history);
        invariants.Add(new NumbersNeverGoBack(this));
        invariants.Add(new ClustersStaySeparate(_clusterHistories, history));
    }

    private static void RequireStopped(SimulatedNode node)
    {
        RequireInCluster(node);
        if (node.HasProcess) throw new InvalidOperationException($"{node.Name} is running; stop or crash it first");
    }

    private static void RequireInCluster(SimulatedNode node)
    {
        ArgumentNullException.ThrowIfNull(node);
        if (node.SoloNode is not null)
            throw new InvalidOperationException($"{node.Name} has left its cluster; reset the node that MakeSolo returned");
        if (node.OriginalNode is { } original && original.SoloNode != node)
            throw new InvalidOperationException($"{node.Name} has already returned to its cluster");
    }
}
