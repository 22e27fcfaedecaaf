using ActorQuorum.Core;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.TestKit.Faults;

/// <summary>
/// The simulator's <see cref="FaultKind.OldCopy"/> fault: restarts a node from an older copy of its data directory. Each fault backs up all
/// running nodes, and later restores one node in one of two ways:
/// <list type="bullet">
/// <item>From the files of any earlier backup. The node detects that it runs on a copy.</item>
/// <item>From a snapshot of its whole disk, which it cannot detect.</item>
/// </list>
/// Sometimes the node is reset in between, so that the copy belongs to a directory that the cluster has already replaced.
/// </summary>
internal sealed class OldCopyFault(SimulatedCluster cluster, SplitMix64 random, Action<TimeSpan, Action> after, FaultActions actions)
{
    private const int MaxAttempts = 30;
    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(200);

    private readonly List<Backup> _backups = [];

    /// <summary>The backup from whose files each node was last restored.</summary>
    private readonly Dictionary<SimulatedNode, Backup> _restored = [];

    public void Begin(SimulatedNode node, TimeSpan duration)
    {
        if (!CanBackUp(node)) return;
        _backups.AddRange(cluster.Nodes.Where(CanBackUp).Select(BackUp));
        var backups = _backups.FindAll(backup => backup.Node == node);
        var isWholeDisk = random.OneIn(2) && MayRollBackDisk(node);
        if (random.OneIn(isWholeDisk ? 2 : 4)) actions.Begin(FaultKind.Reset, node, s_pause);
        if (isWholeDisk) after(duration / 2, () => Retry(() => TryRollBackDisk(backups[^1], duration), MaxAttempts));
        else after(duration / 2, () => Retry(() => TryRestoreFiles(random.Pick(backups), duration), MaxAttempts));
    }

    /// <summary>
    /// Restores a member of a healthy cluster from a backup in which it was the only voter, or returns false if there is no such backup.
    /// The member must hear from the others instead of electing itself.
    /// </summary>
    /// <remarks>This happens only after the faults. Assumption: such a copy is not cut off from its cluster while it starts.</remarks>
    public bool RestoreFormerSoleVoter()
    {
        var backups = _backups.FindAll(backup => backup.WasSoleVoter && cluster.Members.Contains(backup.Node)
            && cluster.Voters.Any(voter => voter != backup.Node.Name) && cluster.DataLossLimit.Allows(backup.Node, backup.Loss));
        if (backups.Count == 0) return false;
        var backup = random.Pick(backups);
        cluster.Crash(backup.Node);
        RestoreFiles(backup);
        cluster.Restart(backup.Node);
        cluster.Coverage.FormerSoleVoters++;
        return true;
    }

    private static bool CanBackUp(SimulatedNode node) => node is { IsRunning: true, IsDurable: true, HasLostFiles: false };

    private static Backup BackUp(SimulatedNode node) => new(
        node, node.CopyDirectory(), [node.Core.MembershipAt(Math.Min(node.DurableIndex, node.Core.Log.LastIndex)), node.Core.Membership]);

    private void Retry(Func<bool> attempt, int attempts)
    {
        if (!attempt() && attempts > 0) after(s_pause, () => Retry(attempt, attempts - 1));
    }

    private bool TryRestoreFiles(Backup backup, TimeSpan duration)
    {
        var node = backup.Node;
        if (!actions.MayLoseData(node, backup.Loss) || RollsBackEarlierMajority(backup)) return false;
        actions.StopForMaintenance(node);
        RestoreFiles(backup);
        after(s_pause, () => Start(node, duration));
        return true;
    }

    private void RestoreFiles(Backup backup)
    {
        cluster.RestoreCopy(backup.Node, backup.Copy);
        backup.Node.HasCopiedFiles = true;
        _restored[backup.Node] = backup;
    }

    /// <summary>
    /// Whether the copies would be a majority in a configuration that one of them holds. They could then elect a leader among
    /// themselves while a fault cuts them off.
    /// </summary>
    /// <remarks>Assumption: nobody rolls back the files of a majority, here of the members at the time of the copy.</remarks>
    private bool RollsBackEarlierMajority(Backup next)
    {
        var copies = _restored.Values.Where(backup => backup.Node != next.Node && backup.Node.HasCopiedFiles).Append(next).ToList();
        return copies.SelectMany(backup => backup.Configurations).SelectMany(membership => new[] { membership.Voters, membership.Outgoing })
            .Any(voters => 2 * voters.Count(voter => copies.Exists(backup => backup.Node.Id == voter.Id)) > voters.Length);
    }

    /// <summary>
    /// Assumption: nobody rolls back a member's whole disk. The fault goes beyond that assumption only where the cluster can notice the
    /// rollback in time, which needs healthy members that never change, because a member that is added again may bring any directory.
    /// </summary>
    private bool MayRollBackDisk(SimulatedNode node) =>
        !cluster.ExpectsMembershipChanges && cluster.AreAllMembersHealthy && actions.MayLoseData(node, DataLoss.Total);

    private bool TryRollBackDisk(Backup backup, TimeSpan duration)
    {
        var (node, copy, _) = backup;
        if (!MayRollBackDisk(node)) return false;
        actions.StopForMaintenance(node);
        after(s_pause, () =>
        {
            // Roll back in two cases. If the node was reset since the copy, the copy has another incarnation (directory ID), so the cluster
            // recognizes it as outdated. Otherwise the cluster cannot tell, so the rollback must be harmless.
            if (!node.HasProcess && cluster.DataLossLimit.Allows(node, DataLoss.Total)
                && (copy.Incarnation != node.Incarnation || IsHarmless(node, copy)))
                cluster.RestoreCopy(node, copy);
            Start(node, duration);
        });
        return true;
    }

    /// <summary>
    /// Whether rolling back to the copy loses no vote, and no entry that a majority depends on. That holds if the term and the vote are
    /// unchanged since the copy, the node's snapshot is not ahead of its log, and every node is a registered voter (<c>Proven</c>) that has
    /// stored this node's last entry.
    /// </summary>
    private bool IsHarmless(SimulatedNode node, DirectoryCopy copy) =>
        node.RecordedLog is { } log && log.State.Term == copy.State.Term && log.State.Vote == copy.State.Vote
        && node.SnapshotIndex <= log.LastIndex
        && cluster.Nodes.All(other => other.RecordedLog is { State.Proven: true } disk && disk.Contains(log.LastIndex, log.LastTerm));

    private void Start(SimulatedNode node, TimeSpan duration)
    {
        actions.StartNode(node);

        // Force an election, in which the stale node can vote before any leader has told it that its data is outdated.
        if (random.OneIn(2) && cluster.Leader is { } leader) actions.Begin(FaultKind.Crash, leader, duration);
    }

    /// <summary>A copy of a node's directory, and the configurations that it may hold: the flushed one and the latest one.</summary>
    private sealed record Backup(SimulatedNode Node, DirectoryCopy Copy, Membership[] Configurations)
    {
        public DataLoss Loss => Node.IsCurrentDirectory(Copy) ? DataLoss.Partial : DataLoss.Total;

        public bool WasSoleVoter => Configurations.Any(membership => membership.Voters is [var voter] && voter.Id == Node.Id);
    }
}
