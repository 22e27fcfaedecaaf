using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster.Invariants.Replication;

/// <summary>
/// Simulator invariant (Raft figure 13): a follower installs a snapshot only if the leader of its term sent it, and only if its log lacks
/// the snapshot's last entry. Otherwise it could discard entries that it has acknowledged.
/// </summary>
/// <remarks>
/// A follower that has the entry may still install the snapshot in three cases: a corrupt value keeps it from applying entries, it is
/// replacing a diverged state, or it would otherwise have to re-execute a command of a processor (a user's command handler).
/// </remarks>
internal sealed class OnlyNeededSnapshotsAreInstalled(CoverageCounts coverage) : ClusterInvariant
{
    private bool _hasReceivedUnneeded;

    public override void Handled(SimulatedNode node, TimeSpan now, RaftInput input)
    {
        if (input is not SnapshotArrived(_, var term, var snapshot) arrived) return;
        var log = node.Core.Log;
        var hasEntry = snapshot.Index <= log.BaseIndex || (snapshot.Index <= log.LastIndex && log.TermAt(snapshot.Index) == snapshot.Term);
        if (!hasEntry && term >= node.Core.Term) return;

        // The snapshot comes from an old term, which never justifies it, or the log has its last entry, which only the three exceptions
        // justify. Each exception requires that the node itself considers the snapshot needed. The first is a corrupt value.
        var isNeeded = arrived.IsStateDamaged || (arrived.IsNeededToApply && snapshot.Index > node.AppliedIndex);
        if (isNeeded && node.Values.WasCorrupted && term >= node.Core.Term)
        {
            coverage.Values.SnapshotsForBlockedNodes++;
            return;
        }

        // The second is a diverged state that must be replaced. The third is a processor's command that is in the log but not applied yet.
        var replica = node.Actors!.View;
        var cannotUseOwnLog = replica.NeedsReplacementState || replica.LastProcessIndex > node.AppliedIndex;
        if (isNeeded && cannotUseOwnLog && term >= node.Core.Term) return;
        coverage.UnneededSnapshots++;
        _hasReceivedUnneeded = true;
    }

    public override void TurnEnded(SimulatedNode node, Effects effects)
    {
        if (_hasReceivedUnneeded && effects.InstallSnapshot is { } snapshot)
            Require(false, $"{node.Name} installs a snapshot up to entry {snapshot.Index} that it does not need");
        _hasReceivedUnneeded = false;
    }
}
