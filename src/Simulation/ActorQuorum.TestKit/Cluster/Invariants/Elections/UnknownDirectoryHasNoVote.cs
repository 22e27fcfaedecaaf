using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.TestKit.Cluster.Invariants.Elections;

/// <summary>
/// Simulator invariant: a member neither votes nor claims to count toward a quorum until the cluster has registered its data directory,
/// which the <c>Proven</c> flag on its disk records. This keeps a member that has lost its disk from contradicting its earlier votes and
/// acknowledgements.
/// </summary>
internal sealed class UnknownDirectoryHasNoVote : ClusterInvariant
{
    public override void Sent(SimulatedNode node, RaftMessage message)
    {
        if (node.RecordedLog!.State.Proven) return;

        // A copied directory also asks its learners whether it lacks entries. Their pre-vote binds nobody.
        if (message is RequestVoteReply { IsPreVote: true, RequestCopyId: not 0 }) return;
        var actsAsVoter = message is RequestVoteReply { IsGranted: true } or RequestVote
            or AppendEntriesReply { CanVote: true } or HeartbeatReply { CanVote: true };
        Require(!actsAsVoter, $"{node.Name} sends {message.GetType().Name} as a proven member, but is not proven according to its disk");
    }
}
