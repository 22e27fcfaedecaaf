using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.TestKit.Cluster.Invariants.Replication;

/// <summary>
/// Simulator invariant (Raft §5.3): a follower's <c>VerifiedIndex</c>, up to which it knows that its log matches the leader's, covers an
/// uncommitted entry only if the leader of the current term has sent that entry or a later one. Entries from an earlier leader do not
/// count.
/// </summary>
internal sealed class FollowerTrustsOnlyItsLeader : ClusterInvariant
{
    private long _term;
    private long _verified;

    public override void Handled(SimulatedNode node, TimeSpan now, RaftInput input)
    {
        if (input is not (Received(AppendEntries or Heartbeat) or SnapshotArrived or SnapshotInstalled)) return;
        var core = node.Core;
        if (_term != core.Term) _verified = 0;
        _term = core.Term;
        if (input is Received(AppendEntries append) && append.Term == core.Term
            && core.Log.Matches(append.PreviousIndex, append.PreviousTerm))
            _verified = Math.Max(_verified, append.PreviousIndex + append.Entries.Length);
        if (core.Role != Role.Follower || core.Leader.IsNone || core.VerifiedIndex <= core.CommitIndex) return;
        if (core.VerifiedIndex > Math.Min(_verified, core.Log.LastIndex))
            Require(false, $"{node.Name} trusts entry {core.VerifiedIndex}, but the leader of term {core.Term} verified only {_verified}");
    }
}
