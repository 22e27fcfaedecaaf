using ActorQuorum.Core;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.TestKit.Faults;

/// <summary>Copies a node's data directory, and later restarts the node from that copy.</summary>
internal sealed class OldCopyFault(
    SimulatedCluster cluster, SplitMix64 random, Action<TimeSpan, Action> after, FaultActions actions, SimulatedNode node)
{
    private const int MaxAttempts = 30;
    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(200);

    public void Begin(TimeSpan duration)
    {
        if (!actions.MayLoseDisk(node) || !node.IsDurable) return;
        var copy = node.CopyDirectory();
        if (random.Below(2) == 0) actions.Begin(FaultKind.Reset, node, s_pause);
        after(duration / 2, () => Stop(copy, duration, MaxAttempts));
    }

    private void Stop(DirectoryCopy copy, TimeSpan duration, int attempts)
    {
        if (!actions.MayLoseDisk(node))
        {
            if (attempts > 0) after(s_pause, () => Stop(copy, duration, attempts - 1));
            return;
        }

        actions.StopForMaintenance(node);
        after(s_pause, () => Restart(copy, duration));
    }

    private void Restart(DirectoryCopy copy, TimeSpan duration)
    {
        if (!node.HasProcess && (copy.Incarnation != node.Incarnation || IsHarmlessToForget(copy))) cluster.RestoreCopy(node, copy);
        actions.StartNode(node);

        // An election lets the old directory vote before any leader has told it that it is outdated.
        if (random.Below(2) == 0 && cluster.Leader is { } leader) actions.Begin(FaultKind.Crash, leader, duration);
    }

    /// <summary>
    /// Whether the node forgets no vote, and no entry that a majority needs. A new leader cannot tell an older copy from a member that is
    /// behind, so no algorithm is safe beyond this limit (docs/internals/protocols.md, "Members in trouble").
    /// </summary>
    private bool IsHarmlessToForget(DirectoryCopy copy) =>
        node.RecordedLog is { } log && log.State.Term == copy.State.Term && log.State.Vote == copy.State.Vote
        && node.SnapshotIndex <= log.LastIndex
        && cluster.Nodes.All(other => other.RecordedLog is { State.Proven: true } disk && disk.Contains(log.LastIndex, log.LastTerm));
}
