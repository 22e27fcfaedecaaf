using ActorQuorum.Core;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.TestKit.Faults;

/// <summary>
/// The simulator's <see cref="FaultKind.OldCopy"/> fault: copies a node's data directory and later restarts the node from that stale copy,
/// as after restoring a virtual machine snapshot. Half of the time the node is reset in between, so that the copy belongs to a directory
/// that the cluster has already replaced.
/// </summary>
internal sealed class OldCopyFault(
    SimulatedCluster cluster, SplitMix64 random, Action<TimeSpan, Action> after, FaultActions actions, SimulatedNode node)
{
    private const int MaxAttempts = 30;
    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(200);

    public void Begin(TimeSpan duration)
    {
        if (!actions.CanSurviveDiskLoss(node) || !node.IsDurable) return;
        var copy = node.CopyDirectory();
        if (random.OneIn(2)) actions.Begin(FaultKind.Reset, node, s_pause);
        after(duration / 2, () => Stop(copy, duration, MaxAttempts));
    }

    private void Stop(DirectoryCopy copy, TimeSpan duration, int attempts)
    {
        if (!actions.CanSurviveDiskLoss(node))
        {
            if (attempts > 0) after(s_pause, () => Stop(copy, duration, attempts - 1));
            return;
        }

        actions.StopForMaintenance(node);
        after(s_pause, () => Restart(copy, duration));
    }

    private void Restart(DirectoryCopy copy, TimeSpan duration)
    {
        // Roll back in two cases. If the node was reset since the copy, the copy has another incarnation (directory ID), so the cluster
        // recognizes it as outdated. Otherwise the cluster cannot tell, so the rollback must be harmless.
        if (!node.HasProcess && (copy.Incarnation != node.Incarnation || IsSafeToRollBack(copy))) cluster.RestoreCopy(node, copy);
        actions.StartNode(node);

        // Force an election, in which the stale node can vote before any leader has told it that its data is outdated.
        if (random.OneIn(2) && cluster.Leader is { } leader) actions.Begin(FaultKind.Crash, leader, duration);
    }

    /// <summary>
    /// Whether rolling back to the copy loses no vote, and no entry that a majority depends on. That holds if the term and the vote are
    /// unchanged since the copy, the node's snapshot is not ahead of its log, and every node is a registered voter (<c>Proven</c>) that has
    /// stored this node's last entry.
    /// </summary>
    /// <remarks>
    /// No algorithm is safe in other cases, because a new leader cannot distinguish a rolled-back member from a lagging one (see
    /// docs/internals/protocols.md).
    /// </remarks>
    private bool IsSafeToRollBack(DirectoryCopy copy) =>
        node.RecordedLog is { } log && log.State.Term == copy.State.Term && log.State.Vote == copy.State.Vote
        && node.SnapshotIndex <= log.LastIndex
        && cluster.Nodes.All(other => other.RecordedLog is { State.Proven: true } disk && disk.Contains(log.LastIndex, log.LastTerm));
}
