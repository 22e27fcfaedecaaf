using ActorQuorum.Core.Raft.Turns;

namespace ActorQuorum.TestKit.Cluster.Invariants.Elections;

/// <summary>
/// A member neither votes nor claims to count toward a quorum until the cluster has registered its data directory
/// (docs/internals/protocols.md).
/// </summary>
internal sealed class UnknownDirectoryHasNoVote : ClusterInvariant
{
    public override void Sent(SimulatedNode node, RaftMessage message)
    {
        if (node.RecordedLog!.State.Proven) return;
        var actsAsVoter = message is RequestVoteReply { IsGranted: true } or RequestVote
            or AppendEntriesReply { CanVote: true } or HeartbeatReply { CanVote: true };
        Require(!actsAsVoter, $"{node.Name} sends {message.GetType().Name} as a proven member, but is not proven according to its disk");
    }
}
