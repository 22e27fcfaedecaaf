using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.TestKit.Cluster.Invariants.Disk;

/// <summary>
/// Simulator invariant: a voting member reports a storage fault once a heartbeat of its leader names a committed entry beyond its log,
/// because a leader names only entries that the member has acknowledged. A detected copy catches up instead.
/// </summary>
internal sealed class LostEntriesAreReported : ClusterInvariant
{
    public override void Handled(SimulatedNode node, TimeSpan now, RaftInput input)
    {
        var core = node.Core;
        if (input is not Received(Heartbeat heartbeat) || heartbeat.CommitIndex <= core.Log.LastIndex) return;
        var isFromLeader = heartbeat.Term == core.Term && heartbeat.From == core.Leader && heartbeat.To == core.Self;
        if (!isFromLeader || core.IsFromOtherCluster(heartbeat) || !core.CanVote || core.IsCopy) return;
        Require(
            core.HealthIssue is MemberHealthIssue.LostEntries or MemberHealthIssue.Superseded,
            $"{node.Name} has acknowledged entry {heartbeat.CommitIndex}, and does not report that its log ends at {core.Log.LastIndex}");
    }
}
